#include "tools/naru/cli/escaping.hpp"

#include <algorithm>

#include "broker/text/utf8.hpp"
#include "storage/base/control_characters.hpp"

namespace naru::tools {
namespace {

void append_hex(std::string& out, unsigned value, unsigned digits) {
  constexpr std::string_view hex = "0123456789abcdef";
  while (digits-- > 0) out += hex[(value >> (4 * digits)) & 15U];
}

// Returns the size of the first character, or 0 if the text does not start with valid UTF-8.
std::size_t character_size(std::string_view text) {
  if (static_cast<unsigned char>(text.front()) < 0x80) return 1;
  for (std::size_t size = 2; size <= std::min<std::size_t>(4, text.size()); ++size) {
    if (broker::is_utf8(text.substr(0, size))) return size;
  }
  return 0;
}

// REQUIRES: one character of UTF-8, of at most three bytes.
unsigned code_point(std::string_view character) {
  unsigned code = static_cast<unsigned char>(character.front());
  if (character.size() > 1) code &= 0x1fU;
  for (const char c : character.substr(1)) {
    code = (code << 6) | (static_cast<unsigned char>(c) & 0x3fU);
  }
  return code;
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
      for (const char c : character) append_hex(out += "\\x", static_cast<unsigned char>(c), 2);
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
      append_hex(out += "\\u", code_point(json.substr(0, size)), 4);
    }
    json.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return out;
}

}  // namespace naru::tools
