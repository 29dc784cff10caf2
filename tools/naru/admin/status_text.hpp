// tools/naru/admin/status_text.hpp
//
// Renders the summary that `naru status` prints on a terminal.
//
// Sans-IO: the broker's responses go in, text comes out. Runs on the one thread of naru.
// Bounded by: the numbers of problems and members; every other part has a fixed number of rows.
#pragma once

#include <string>

#include "tools/naru/cli/output.hpp"

namespace naru::tools {

// Returns the summary of `status` (GET /v1/status) and `nodes` (GET /v1/nodes; null if unknown).
// The counts in `status.totals` (GET /v1/totals) replace those of the node.
// Counters that are zero or missing are omitted, and long lists are cut short, so the usual result
// fits 24 lines of 100 columns. Problems are never omitted. Control characters are escaped.
std::string status_text(const Json& status, const Json& nodes);

}  // namespace naru::tools
