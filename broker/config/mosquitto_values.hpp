// broker/config/mosquitto_values.hpp
//
// The spellings and special values that mosquitto accepts beyond an option's type and bounds.
//
// Pure functions; any thread.
#pragma once

#include <string>
#include <string_view>

#include "storage/base/options.hpp"

namespace naru::broker {

// Returns the value as parse_option() needs it: without a remark, in decimal, and with a number
// below the range replaced by what mosquitto makes of it. A string is returned unchanged.
std::string normalize_value(const OptionSpec& spec, std::string_view value);

// Returns true if mosquitto lets a later line replace this string, which is otherwise an error.
bool may_be_replaced(std::string_view key);

}  // namespace naru::broker
