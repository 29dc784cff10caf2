// tools/naru/cli/range_end.hpp
//
// The meaning of --to in the commands that read a range of time. Writes to stderr.
#pragma once

#include <string>

#include "broker/text/date_alone.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {

// Returns the time to use for --to. The same date twice means that whole day. Any other date
// without a time of day gets a warning.
inline std::string resolve_range_end(const std::string& from, const std::string& to) {
  if (!broker::is_date_alone(to)) return to;
  if (from == to) return to + "T23:59:59.999";
  print_error("--to: a date alone means 00:00 UTC, so that day is left out; add a time of day");
  return to;
}

}  // namespace naru::tools
