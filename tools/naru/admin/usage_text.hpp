// tools/naru/admin/usage_text.hpp
//
// Formats the load of a node for `naru status` and `naru nodes`.
//
// Sans-IO. Runs on the one thread of naru.
#pragma once

#include <cstdint>
#include <string>

#include "tools/naru/cli/output.hpp"

namespace naru::tools {

std::string format_one_decimal(double value);

// `node` is a status, or an entry of the list of nodes.
// Returns "disk 12 %, memory 40.0 MiB, ...", or an empty string if the node has reported no usage.
std::string usage_text(const Json& node);
// Returns a row for each node that has reported its usage, or an empty string if none has.
std::string usage_table(const Json& nodes);

}  // namespace naru::tools
