#include "broker/config/config_line.hpp"

#include <algorithm>

#include "broker/config/config.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {

std::vector<ConfigLine> lines_of(const SourceFile& file) {
  std::vector<ConfigLine> lines;
  std::string_view rest = file.text;
  for (unsigned number = 1; !rest.empty(); ++number) {
    std::string_view text = take_until(rest, '\n');
    if (trim(text).starts_with('#') || trim(text).empty()) continue;
    const char* const begin = text.data();
    const std::string_view key = take_word(text);
    const std::size_t blanks = std::min(text.find_first_not_of(" \t"), text.size());
    const auto column =
        static_cast<unsigned>(text.data() - begin) + static_cast<unsigned>(blanks) + 1;
    lines.push_back({{file.name, number, column}, key, text});
  }
  return lines;
}

std::string fault_of_line(const ConfigLine& line) {
  const auto is_upper = [](char c) { return c >= 'A' && c <= 'Z'; };
  const auto is_control = [](char c) { return c >= 0 && c < ' ' && c != '\t'; };
  const std::string_view key = line.key;
  if (key.find("\u00a0") != key.npos) return "there is a no-break space: use a plain space";
  if (std::any_of(key.begin(), key.end(), is_upper)) {
    return "unknown key " + in_quotes(key) + ": keys are in lower case";
  }
  if (std::any_of(line.value.begin(), line.value.end(), is_control)) {
    return "there is a control character";
  }
  return {};
}

std::string at_column(std::string_view key, const SourceLine& place, const TextFault& fault) {
  return std::string{key} + ", column " + std::to_string(place.column + fault.at) + ": " +
         fault.text;
}

std::string in_quotes(std::string_view text) { return "'" + std::string{text} + "'"; }

std::string in_words(const SourceLine& place) {
  return "line " + std::to_string(place.line) + " of " + place.file;
}

}  // namespace naru::broker
