// broker/config/expression_format.hpp
//
// Checks expressions against the format version, because a node of an earlier release cannot parse
// the name of a time zone. It would leave out the definition, or reject the command.
//
// No IO. Any thread.
#pragma once

#include "storage/base/bytes.hpp"
#include "storage/base/format_version.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

// `text` is an expression, or a list or template that contains some. Other faults are not reported.
Result<void> check_expression_format(BytesView text, FormatVersion version);
// The same for every option of a definition.
Result<void> check_option_expressions(BytesView definition, FormatVersion version);

}  // namespace naru::broker
