// broker/text/saved_text.cpp
#include "broker/text/saved_text.hpp"

#include <algorithm>
#include <clocale>
#include <cwctype>
#include <iterator>
#include <optional>
#include <string>

#include <boost/locale/utf.hpp>

namespace naru::broker {
namespace {

namespace utf = boost::locale::utf;
using namespace std::string_view_literals;

constexpr BytesView utf8_mark = "\xef\xbb\xbf";

// Returns nothing if the units are not well formed.
template <class Unit, class Map>
std::optional<Bytes> to_utf8(std::basic_string_view<Unit> units, Map map) {
  Bytes text;
  for (const Unit *at = units.begin(), *end = units.end(); at != end;) {
    const utf::code_point code = utf::utf_traits<Unit>::decode(at, end);
    if (code == utf::illegal || code == utf::incomplete) return std::nullopt;
    utf::utf_traits<char>::encode(map(code), std::back_inserter(text));
  }
  return text;
}

std::optional<Bytes> from_utf16(BytesView bytes, bool is_big_endian) {
  if (bytes.size() % 2 != 0) return std::nullopt;
  std::u16string units;
  for (std::size_t i = 0; i < bytes.size(); i += 2) {
    const auto first = static_cast<unsigned char>(bytes[i]);
    const auto second = static_cast<unsigned char>(bytes[i + 1]);
    units.push_back(
        static_cast<char16_t>(is_big_endian ? first << 8 | second : second << 8 | first));
  }
  return to_utf8(std::u16string_view{units}, [](utf::code_point code) { return code; });
}

// Files that were joined have a mark at the start of a later line, too.
Bytes with_plain_lines(BytesView text) {
  Bytes plain;
  plain.reserve(text.size());
  while (text.ends_with('\x1a')) text.remove_suffix(1);  // The end-of-file mark of DOS.
  while (!text.empty()) {
    while (text.starts_with(utf8_mark)) text.remove_prefix(utf8_mark.size());
    const std::size_t end = std::min(text.find_first_of("\r\n"), text.size());
    plain.append(text.substr(0, end));
    text.remove_prefix(end);
    const std::size_t returns = std::min(text.find_first_not_of('\r'), text.size());
    const bool has_feed = returns < text.size() && text[returns] == '\n';
    plain.append(has_feed ? 1 : returns, '\n');
    text.remove_prefix(returns + (has_feed ? 1 : 0));
  }
  return plain;
}

}  // namespace

Result<Bytes> decode_saved_text(BytesView saved) {
  if (saved.starts_with("\xff\xfe\0\0"sv) || saved.starts_with("\0\0\xfe\xff"sv)) {
    return Error{Errc::invalid, "the file is UTF-32; save it as UTF-8"};
  }
  if (saved.size() >= 2 && (saved[0] == '\0') != (saved[1] == '\0')) {
    return Error{
        Errc::invalid,
        "the file has a zero byte, like UTF-16 without a byte order mark; save it as UTF-8"};
  }
  const bool is_big_endian = saved.starts_with("\xfe\xff");
  if (!is_big_endian && !saved.starts_with("\xff\xfe")) return with_plain_lines(saved);
  const std::optional<Bytes> text = from_utf16(saved, is_big_endian);
  if (!text) return Error{Errc::invalid, "the file is damaged UTF-16; save it as UTF-8"};
  return with_plain_lines(*text);
}

Bytes fold_case(BytesView text) {
  const auto fold = [](utf::code_point code) -> utf::code_point {
    if (code < 0x80) return code >= 'A' && code <= 'Z' ? code + ('a' - 'A') : code;
    static const auto unicode = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
    return unicode == nullptr ? code : ::towlower_l(code, unicode);
  };
  return to_utf8(text, fold).value_or(Bytes{text});
}

}  // namespace naru::broker
