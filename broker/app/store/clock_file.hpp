// broker/app/store/clock_file.hpp
//
// The text files of BootLog and DateFloors start with a line that names their format. Both classes
// work without their file, so one of another format counts as missing.
//
// File IO, on any thread.
#pragma once

#include <fstream>
#include <sstream>
#include <string>
#include <string_view>

namespace naru::broker {

inline constexpr std::string_view clock_file_header = "naru-clock-format 1\n";

// Returns the rows after the header, or an empty string.
inline std::string read_clock_file(const std::string& path) {
  std::ostringstream content;
  content << std::ifstream{path}.rdbuf();
  const std::string text = content.str();
  return text.starts_with(clock_file_header) ? text.substr(clock_file_header.size()) : "";
}

}  // namespace naru::broker
