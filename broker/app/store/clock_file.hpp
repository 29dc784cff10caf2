// broker/app/store/clock_file.hpp
//
// The text files of BootLog and DateFloors start with a line that names their format. Both classes
// work without their file, so one of another format counts as missing.
//
// File IO, on any thread.
#pragma once

#include <fstream>
#include <string>
#include <string_view>

namespace naru::broker {

inline constexpr std::string_view clock_file_header = "naru-clock-format 1\n";

// Returns the file at its first row, or a stream from which every read fails.
inline std::ifstream open_clock_file(const std::string& path) {
  std::ifstream file{path};
  std::string header(clock_file_header.size(), '\0');
  file.read(header.data(), std::ssize(header));
  if (header != clock_file_header) file.setstate(std::ios::failbit);
  return file;
}

}  // namespace naru::broker
