#include "broker/text/json/json_scan.hpp"

#include <array>
#include <charconv>
#include <iterator>
#include <utility>

#include <boost/locale/utf.hpp>

#include "broker/text/hex.hpp"
#include "broker/text/json/json_members.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {

namespace {

using SpanKind = JsonSpan::Kind;
using Mask = std::uint64_t;  // A bit for each path.

constexpr bool is_space(char c) { return c == ' ' || c == '\n' || c == '\r' || c == '\t'; }
constexpr bool is_json_digit(char c) { return c >= '0' && c <= '9'; }
constexpr std::uint8_t byte_of(char c) { return static_cast<std::uint8_t>(c); }

// What a text may hold and a scan need not look at.
constexpr auto plain_bytes = [] {
  std::array<bool, 256> table{};
  for (std::size_t c = 0x20; c < 0x80; ++c) table[c] = c != '"' && c != '\\';
  return table;
}();

// The code of \uXXXX behind its 'u'; -1: it is none.
int read_hex4(const char* at, const char* end) {
  if (end - at < 4) return -1;
  std::uint16_t code = 0;
  return std::from_chars(at, at + 4, code, 16).ptr == at + 4 ? code : -1;
}

constexpr bool is_high_surrogate(int code) { return code >= 0xd800 && code < 0xdc00; }
constexpr bool is_low_surrogate(int code) { return code >= 0xdc00 && code < 0xe000; }

class Scanner {
 public:
  Scanner(BytesView text, std::span<const JsonPath> paths, std::span<JsonSpan> found)
      : at_(text.data()), end_(text.data() + text.size()), paths_(paths), found_(found) {}

  bool scan() {
    const Mask all = paths_.size() == 64 ? ~Mask{0} : (Mask{1} << paths_.size()) - 1;
    skip_space();
    if (!value(all, 0)) return false;
    skip_space();
    return at_ == end_;
  }
  const char* position() const { return at_; }
  void list_members(std::vector<JsonMember>& members) { members_ = &members; }

 private:
  void skip_space() {
    while (at_ != end_ && is_space(*at_)) ++at_;
  }
  bool take(char c) {
    if (at_ == end_ || *at_ != c) return false;
    ++at_;
    return true;
  }
  template <class Do>
  void each(Mask mask, Do&& act) const {
    for (std::size_t i = 0; mask != 0; ++i, mask >>= 1) {
      if ((mask & 1) != 0) act(i);
    }
  }

  // `wanted`: the paths that lead here, all of whose first `depth` steps have matched.
  bool value(Mask wanted, std::size_t depth) {
    const char* const begin = at_;
    const SpanKind kind = read(wanted, depth);
    if (kind == SpanKind::missing) return false;
    each(wanted, [&](std::size_t i) {
      if (paths_[i].size() == depth) {
        found_[i] = {kind, {begin, static_cast<std::size_t>(at_ - begin)}};
      }
    });
    return true;
  }

  SpanKind read(Mask wanted, std::size_t depth) {  // Missing: there is no value.
    if (at_ == end_) return SpanKind::missing;
    const auto only_if = [](bool good, SpanKind kind) { return good ? kind : SpanKind::missing; };
    switch (*at_) {
      case '{': return only_if(depth < scan_depth_max && object(wanted, depth), SpanKind::object);
      case '[':
        return only_if(depth < scan_depth_max && unlisted_array(wanted, depth), SpanKind::array);
      case '"': return only_if(text(), SpanKind::text);
      case 't': return only_if(word("true"), SpanKind::boolean);
      case 'f': return only_if(word("false"), SpanKind::boolean);
      case 'n': return only_if(word("null"), SpanKind::null);
      default: return only_if(number(), SpanKind::number);
    }
  }

  bool object(Mask wanted, std::size_t depth) {
    ++at_;
    skip_space();
    if (take('}')) return true;
    do {
      skip_space();
      const char* const begin = at_;
      if (!text()) return false;
      const BytesView name{begin, static_cast<std::size_t>(at_ - begin)};
      skip_space();
      if (!take(':')) return false;
      skip_space();
      const Mask below = wanted == 0 ? 0 : matching(wanted, depth, name);
      if (members_ == nullptr ? !value(below, depth + 1) : !listed_value(name, depth + 1))
        return false;
      skip_space();
    } while (take(','));
    return take('}');
  }

  bool listed_value(BytesView name, std::size_t depth) {
    const std::size_t place = members_->size();
    members_->push_back({depth, name.substr(1, name.size() - 2), {}});
    const char* const begin = at_;
    const SpanKind kind = read(0, depth);
    (*members_)[place].value = {kind, {begin, static_cast<std::size_t>(at_ - begin)}};
    return kind != SpanKind::missing;
  }

  bool unlisted_array(Mask wanted, std::size_t depth) {
    std::vector<JsonMember>* const members = std::exchange(members_, nullptr);
    const bool is_array = array(wanted, depth);
    members_ = members;
    return is_array;
  }

  bool array(Mask wanted, std::size_t depth) {
    ++at_;
    skip_space();
    if (take(']')) return true;
    std::size_t place = 0;
    do {
      skip_space();
      if (!value(wanted == 0 ? 0 : matching(wanted, depth, place), depth + 1)) return false;
      ++place;
      skip_space();
    } while (take(','));
    return take(']');
  }

  Mask matching(Mask wanted, std::size_t depth, std::size_t place) const {
    Mask on = 0;
    each(wanted, [&](std::size_t i) {
      if (paths_[i].size() <= depth) return;
      const auto* const step = std::get_if<std::size_t>(&paths_[i][depth]);
      if (step != nullptr && *step == place) on |= Mask{1} << i;
    });
    return on;
  }

  Mask matching(Mask wanted, std::size_t depth, BytesView name) {
    const bool is_plain = name.find('\\') == BytesView::npos;
    Bytes scratch;
    const BytesView what =
        is_plain ? name.substr(1, name.size() - 2) : said({SpanKind::text, name}, scratch);
    Mask on = 0;
    each(wanted, [&](std::size_t i) {
      if (paths_[i].size() <= depth) return;
      const auto* const step = std::get_if<Bytes>(&paths_[i][depth]);
      if (step == nullptr || *step != what) return;
      on |= Mask{1} << i;
      found_[i] = {};  // Of an earlier member of this name.
    });
    return on;
  }

  bool text() {
    if (!take('"')) return false;
    while (true) {
      const char* at = at_;  // A byte could alias at_, which would then be stored in every step.
      while (at != end_ && plain_bytes[byte_of(*at)]) ++at;
      at_ = at;
      if (at_ == end_) return false;
      if (take('"')) return true;
      if (take('\\')) {
        if (!escape()) return false;
        continue;
      }
      if (byte_of(*at_) < 0x80) return false;  // A control character.
      const char* const next = skip_multibyte(at_, end_);
      if (next == nullptr) return false;
      at_ = next;
    }
  }

  bool escape() {
    if (at_ == end_) return false;
    if (!take('u')) return BytesView{"\"\\/bfnrt"}.find(*at_) != BytesView::npos && take(*at_);
    const int code = read_hex4(at_, end_);
    if (code < 0 || is_low_surrogate(code)) return false;
    at_ += 4;
    if (!is_high_surrogate(code)) return true;
    if (!take('\\') || !take('u') || !is_low_surrogate(read_hex4(at_, end_))) return false;
    at_ += 4;
    return true;
  }

  bool word(BytesView all) {
    if (static_cast<std::size_t>(end_ - at_) < all.size()) return false;
    if (BytesView{at_, all.size()} != all) return false;
    at_ += all.size();
    return true;
  }

  bool digits() {
    const char* const begin = at_;
    while (at_ != end_ && is_json_digit(*at_)) ++at_;
    return at_ != begin;
  }

  bool number() {
    take('-');
    if (!take('0') && !digits()) return false;
    if (take('.') && !digits()) return false;
    if (!take('e') && !take('E')) return true;
    if (!take('+')) take('-');
    return digits();
  }

  const char* at_;
  const char* end_;
  std::span<const JsonPath> paths_;
  std::span<JsonSpan> found_;
  std::vector<JsonMember>* members_ = nullptr;
};

// Behind the value that begins here. It was scanned, so it ends.
const char* behind(const char* at) {
  const auto text = [](const char* quote) {
    for (++quote; *quote != '"'; ++quote) {
      if (*quote == '\\') ++quote;
    }
    return quote + 1;
  };
  if (*at == '"') return text(at);
  if (*at != '{' && *at != '[') {
    while (*at != ',' && *at != '}' && *at != ']' && !is_space(*at)) ++at;
    return at;
  }
  std::size_t open = 0;
  do {
    if (*at == '"') {
      at = text(at);
      continue;
    }
    if (*at == '{' || *at == '[') ++open;
    if (*at == '}' || *at == ']') --open;
    ++at;
  } while (open != 0);
  return at;
}

}  // namespace

JsonSpan::Kind kind_of_json(char first) {
  switch (first) {
    case '{': return SpanKind::object;
    case '[': return SpanKind::array;
    case '"': return SpanKind::text;
    case 't':
    case 'f': return SpanKind::boolean;
    case 'n': return SpanKind::null;
    default: return SpanKind::number;
  }
}

bool scan_json(BytesView text, std::span<const JsonPath> paths, std::span<JsonSpan> found) {
  NARU_CHECK(paths.size() == found.size() && paths.size() <= scan_paths_max);
  return Scanner{text, paths, found}.scan();
}

bool scan_members(BytesView text, std::vector<JsonMember>& members) {
  members.clear();
  Scanner scanner{text, {}, {}};
  scanner.list_members(members);
  return scanner.scan();
}

std::optional<std::size_t> find_json_fault(BytesView text) {
  Scanner scanner{text, {}, {}};
  if (scanner.scan()) return std::nullopt;
  return static_cast<std::size_t>(scanner.position() - text.data());
}

BytesView said(const JsonSpan& text, Bytes& scratch) {
  const BytesView inner = text.raw.substr(1, text.raw.size() - 2);
  if (inner.find('\\') == BytesView::npos) return inner;
  scratch.clear();
  const char* const end = inner.data() + inner.size();
  for (const char* at = inner.data(); at != end; ++at) {
    if (*at != '\\') {
      scratch.push_back(*at);
      continue;
    }
    constexpr BytesView letters = "bfnrt", meant = "\b\f\n\r\t";
    ++at;
    if (*at == 'u') {
      auto code = static_cast<std::uint32_t>(read_hex4(at + 1, end));
      at += 4;
      if (is_high_surrogate(static_cast<int>(code))) {
        const auto low = static_cast<std::uint32_t>(read_hex4(at + 3, end));
        code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
        at += 6;
      }
      boost::locale::utf::utf_traits<char>::encode(code, std::back_inserter(scratch));
    } else {
      const std::size_t letter = letters.find(*at);
      scratch.push_back(letter == BytesView::npos ? *at : meant[letter]);
    }
  }
  return scratch;
}

void append_json_text(Bytes& out, BytesView text) {
  out.push_back('"');
  for (const char c : text) {
    if (c == '"' || c == '\\') out.push_back('\\');
    if (byte_of(c) >= 0x20) {
      out.push_back(c);
    } else {
      out.append("\\u00").append(encode_hex({&c, 1}));
    }
  }
  out.push_back('"');
}

bool JsonWalk::next(Entry& entry) {
  while (is_space(*at_) || *at_ == ',') ++at_;
  if (*at_ == '}' || *at_ == ']') return false;
  const auto take = [this] {
    const char* const begin = at_;
    at_ = behind(at_);
    return BytesView{begin, static_cast<std::size_t>(at_ - begin)};
  };
  entry.name = {};
  if (is_object_) {
    entry.name = take();
    while (is_space(*at_) || *at_ == ':') ++at_;
  }
  entry.value.kind = kind_of_json(*at_);
  entry.value.raw = take();
  return true;
}

}  // namespace naru::broker
