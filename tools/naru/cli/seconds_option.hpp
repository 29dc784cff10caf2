// tools/naru/cli/seconds_option.hpp
//
// Validates a command-line option that takes seconds or a duration such as 5m.
#pragma once

#include <cstdint>
#include <string>

#include <CLI/CLI.hpp>

#include "tools/naru/cli/argument_checks.hpp"

namespace naru::tools {

inline constexpr std::uint64_t most_seconds = 0xffff'ffff;

// For CLI::Option::transform(): replaces the argument with its number of seconds.
inline CLI::Validator seconds_between(std::uint64_t min, std::uint64_t max) {
  return CLI::Validator{[=](std::string& text) { return to_seconds(text, min, max); }, ""};
}

}  // namespace naru::tools
