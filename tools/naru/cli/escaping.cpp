#include "tools/naru/cli/escaping.hpp"

#include <algorithm>
#include <cstdint>
#include <iterator>

#include <boost/algorithm/hex.hpp>
#include <boost/locale/utf.hpp>

#include "broker/text/hex.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/control_characters.hpp"

namespace naru::tools {
namespace {

// Returns the size of the first character, or 0 if the text does not start with valid UTF-8.
std::size_t character_size(std::string_view text) {
  if (static_cast<unsigned char>(text.front()) < 0x80) return 1;
  const char* const end = broker::skip_multibyte(text.begin(), text.end());
  return end == nullptr ? 0 : static_cast<std::size_t>(end - text.begin());
}

std::string escape_controls(std::string_view text, bool keeps_layout) {
  std::string out;
  while (!text.empty()) {
    const std::size_t size = character_size(text);
    const std::string_view character = text.substr(0, std::max<std::size_t>(size, 1));
    text.remove_prefix(character.size());
    const bool is_layout = character == "\n" || character == "\t";
    if (is_layout && !keeps_layout) {
      out += character == "\n" ? "\\n" : "\\t";
    } else if (is_layout || (size != 0 && control_character_size(character) == 0)) {
      out += character;
    } else {
      for (const char c : character) out.append("\\x").append(broker::encode_hex({&c, 1}));
    }
  }
  return out;
}

}  // namespace

std::string printable(std::string_view text) { return escape_controls(text, false); }

std::string printable_lines(std::string_view text) { return escape_controls(text, true); }

std::string printable_json(std::string_view json) {
  std::string out;
  out.reserve(json.size());
  while (!json.empty()) {
    const std::size_t size = control_character_size(json);
    if (size == 0) {
      out += json.front();
    } else {
      const char* at = json.data();  // No control character is above U+FFFF.
      const auto code =
          static_cast<std::uint16_t>(boost::locale::utf::utf_traits<char>::decode_valid(at));
      boost::algorithm::hex_lower(&code, &code + 1, std::back_inserter(out += "\\u"));
    }
    json.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return out;
}

}  // namespace naru::tools
