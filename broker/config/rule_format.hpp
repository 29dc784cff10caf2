// broker/config/rule_format.hpp
//
// Checks a rule of the API against the format version. A node of an earlier release would leave out
// a rule that it cannot parse, and acknowledge the rule's messages without storing them.
//
// No IO; pure. Any thread.
#pragma once

#include "storage/base/bytes.hpp"
#include "storage/base/format_version.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

// An error names the feature that needs a later version. Other faults are not reported.
Result<void> check_rule_format(BytesView definition, FormatVersion version);

}  // namespace naru::broker
