// broker/config/expiry_config.hpp
//
// Parses and checks the lines of default_message_expiry.
//
// Pure functions. Any thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/session/context/default_expiry.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

// Reads "FILTER DURATION" or "FILTER never", which a remark may follow.
Result<DefaultExpiry> parse_default_expiry(std::string_view line);
// Skips the lines that parse_default_expiry() refuses.
std::vector<DefaultExpiry> parse_default_expiries(const std::vector<std::string>& lines);
// Reports too many lines, and each line that an earlier one keeps from ever applying.
std::vector<std::string> faults_of_default_expiries(const std::vector<std::string>& lines);

}  // namespace naru::broker
