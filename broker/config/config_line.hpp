// broker/config/config_line.hpp
//
// One line of a configuration, taken apart, and what is wrong with it.
//
// Sans-IO; pure. Views are into the text of the file. Bounded by limits::config_file_bytes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config_file.hpp"
#include "broker/rules/text_fault.hpp"

namespace naru::broker {

struct ConfigLine {
  SourceLine place;
  std::string_view key;
  std::string_view value;  // Behind the key, with its blanks.
};

// All but comments and empty ones. REQUIRES: the text has LF line endings.
std::vector<ConfigLine> lines_of(const SourceFile& file);
// A control character, a key in upper case and the like; empty: nothing.
std::string fault_of_line(const ConfigLine& line);
// "KEY, column N: TEXT", of a fault in the key's value.
std::string at_column(std::string_view key, const SourceLine& place, const TextFault& fault);
std::string in_quotes(std::string_view text);
// "line 3 of FILE"
std::string in_words(const SourceLine& place);

}  // namespace naru::broker
