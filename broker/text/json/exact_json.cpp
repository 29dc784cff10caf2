#include "broker/text/json/exact_json.hpp"

#include <algorithm>
#include <map>
#include <numeric>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "broker/text/json/json_scan.hpp"
#include "broker/text/json/number_text.hpp"

namespace naru::broker {

namespace {

using Document = nlohmann::ordered_json;

// JSON in which each number that is not a short integer is replaced by "N.0". N is the index of the
// original in `numbers`.
struct MaskedText {
  Bytes text;
  std::vector<BytesView> numbers;
};

// Returns the size of the string, the number or else the single byte that starts the text.
std::size_t token_size(BytesView text) {
  if (text.front() == '-' || (text.front() >= '0' && text.front() <= '9')) {
    return std::min(text.find_first_not_of("+-.0123456789eE"), text.size());
  }
  if (text.front() != '"') return 1;
  std::size_t at = 1;
  while (at < text.size() && text[at] != '"') at += text[at] == '\\' ? 2U : 1U;
  return std::min(at + 1, text.size());
}

bool needs_mask(BytesView token) {
  constexpr std::size_t int64_digits = 18;
  if (token.size() == 1 || token.front() == '"') return false;
  if (token.size() <= int64_digits && is_integer_text(token) && token != "-0") return false;
  return is_json(token);  // An invalid number stays, so that the library rejects it.
}

// Returns false as soon as the text nests deeper than `depth_max`.
template <class Visit>
bool visit_tokens(BytesView text, int depth_max, Visit visit) {
  int depth = 0;
  while (!text.empty()) {
    const BytesView token = text.substr(0, token_size(text));
    text.remove_prefix(token.size());
    if (token == "[" || token == "{") ++depth;
    if (token == "]" || token == "}") --depth;
    if (depth > depth_max) return false;
    visit(token);
  }
  return true;
}

std::optional<MaskedText> mask_numbers(BytesView text, int depth_max) {
  MaskedText masked;
  masked.text.reserve(text.size());
  const bool fits = visit_tokens(text, depth_max, [&](BytesView token) {
    if (needs_mask(token)) {
      masked.text.append(std::to_string(masked.numbers.size())).append(".0");
      masked.numbers.push_back(token);
    } else {
      masked.text.append(token);
    }
  });
  if (!fits) return std::nullopt;
  return masked;
}

std::optional<std::vector<std::uint8_t>> without_white_space(BytesView json, int depth_max) {
  std::vector<std::uint8_t> compact;
  compact.reserve(json.size());
  const bool fits = visit_tokens(json, depth_max, [&](BytesView token) {
    if (token.front() > ' ') compact.insert(compact.end(), token.begin(), token.end());
  });
  if (!fits) return std::nullopt;
  return compact;
}

Document exact_number(BytesView digits) {
  Document plain = Document::parse(digits, nullptr, false);
  if (plain.is_number() && plain.dump() == digits) return plain;
  return Document::binary(std::vector<std::uint8_t>(digits.begin(), digits.end()));
}

// Builds the document of a masked text. The library's own builder searches an object for each name
// that it adds, which takes quadratic time.
class DocumentBuilder final : public nlohmann::json_sax<Document> {
 public:
  explicit DocumentBuilder(const std::vector<BytesView>& numbers) : numbers_(numbers), open_(1) {}

  // REQUIRES: the parser has succeeded.
  Document take() { return std::move(open_.front().values.front()); }

  bool null() override { return add(nullptr); }
  bool boolean(bool value) override { return add(value); }
  bool number_integer(number_integer_t value) override { return add(value); }
  bool number_unsigned(number_unsigned_t value) override { return add(value); }
  // The start of an invalid number, such as the 9.5 of 9.5.1, arrives without a mask.
  bool number_float(number_float_t index, const string_t&) override {
    return index >= 0 && index < static_cast<double>(numbers_.size()) &&
           add(exact_number(numbers_[static_cast<std::size_t>(index)]));
  }
  bool string(string_t& value) override { return add(value); }
  bool binary(binary_t&) override { return false; }
  bool start_array(std::size_t) override { return open(); }
  bool end_array() override { return add(close().values); }
  bool start_object(std::size_t) override { return open(); }
  bool key(string_t& name) override {
    open_.back().names.push_back(name);
    return true;
  }
  bool end_object() override { return add(make_object(close())); }
  bool parse_error(std::size_t, const std::string&, const nlohmann::detail::exception&) override {
    return false;
  }

 private:
  struct Level {
    std::vector<Bytes> names;  // One for each value of an object.
    Document::array_t values;
  };

  // A repeated name keeps its first place and its last value.
  static Document::object_t make_object(Level level) {
    std::vector<std::size_t> order(level.names.size());
    std::iota(order.begin(), order.end(), std::size_t{0});
    std::ranges::sort(order, {},
                      [&](std::size_t i) { return std::pair{BytesView{level.names[i]}, i}; });
    for (std::size_t end = order.size(); end > 1; --end) {
      const std::size_t earlier = order[end - 2], later = order[end - 1];
      if (level.names[earlier] != level.names[later]) continue;
      level.values[earlier] = std::move(level.values[later]);
      level.values[later] = Document(Document::value_t::discarded);
    }
    Document::object_t members;
    members.reserve(order.size());  // Growing would copy all values, because the names are const.
    for (std::size_t i = 0; i < order.size(); ++i) {
      if (level.values[i].is_discarded()) continue;
      members.emplace_back(std::move(level.names[i]), std::move(level.values[i]));
    }
    return members;
  }

  bool add(Document value) {
    open_.back().values.push_back(std::move(value));
    return true;
  }
  bool open() {
    open_.emplace_back();
    return true;
  }
  Level close() {
    Level level = std::move(open_.back());
    open_.pop_back();
    return level;
  }

  const std::vector<BytesView>& numbers_;
  std::vector<Level> open_;  // The first level receives the whole document.
};

bool holds_digits(const Document& json) {
  if (!json.is_structured()) return json.is_binary();
  return std::any_of(json.begin(), json.end(), holds_digits);
}

Bytes dump_plain(const Document& json) {
  return json.dump(-1, ' ', false, Document::error_handler_t::replace);
}

void append_exact(Bytes& out, const Document& json) {
  if (!json.is_structured() && !json.is_binary()) {
    out += dump_plain(json);
    return;
  }
  if (json.is_binary()) {
    out.append(json.get_binary().begin(), json.get_binary().end());
    return;
  }
  out.push_back(json.is_object() ? '{' : '[');
  for (auto each = json.begin(); each != json.end(); ++each) {
    if (each != json.begin()) out.push_back(',');
    if (json.is_object()) {
      append_exact(out, Document(each.key()));
      out.push_back(':');
    }
    append_exact(out, *each);
  }
  out.push_back(json.is_object() ? '}' : ']');
}

}  // namespace

std::optional<Document> parse_exact_json(BytesView text, int depth_max) {
  const auto masked = mask_numbers(text, depth_max);
  if (!masked) return std::nullopt;
  DocumentBuilder builder{masked->numbers};
  if (!Document::sax_parse(masked->text, &builder)) return std::nullopt;
  return std::optional<Document>{std::in_place, builder.take()};
}

std::optional<Document> parse_exact_json_except(BytesView text, const Bytes& member,
                                                int depth_max) {
  const JsonSpan skipped = json_value_at(text, {member});
  if (skipped.kind != JsonSpan::Kind::object) return parse_exact_json(text, depth_max);
  auto compact = without_white_space(skipped.raw, depth_max - 1);
  if (!compact) return std::nullopt;
  const auto at = static_cast<std::size_t>(skipped.raw.data() - text.data());
  Bytes rest{text.substr(0, at)};
  rest.append("null").append(text.substr(at + skipped.raw.size()));
  std::optional<Document> document = parse_exact_json(rest, depth_max);
  if (document) (*document)[member] = Document::binary(std::move(*compact));
  return document;
}

Bytes dump_exact_json(const Document& json) {
  if (!holds_digits(json)) return dump_plain(json);
  Bytes text;
  append_exact(text, json);
  return text;
}

std::optional<std::uint64_t> as_whole_number(const Document& value) {
  if (value.is_number_unsigned()) return value.get<std::uint64_t>();
  if (!value.is_number() && !value.is_binary()) return std::nullopt;
  return parse_whole_number(dump_exact_json(value));
}

void normalize_whole_numbers(Document& object) {
  for (Document& member : object) {
    if (const auto number = as_whole_number(member)) member = *number;
  }
}

bool is_same_json(const Document& a, const Document& b) {
  const auto is_number = [](const Document& each) { return each.is_number() || each.is_binary(); };
  if (is_number(a) && is_number(b)) {
    return compare_number_texts(dump_exact_json(a), dump_exact_json(b)) == 0;
  }
  if (a.type() != b.type() || a.size() != b.size()) return false;
  if (!a.is_structured()) return a == b;
  if (a.is_array()) return std::equal(a.begin(), a.end(), b.begin(), is_same_json);
  std::map<BytesView, const Document*> members;  // A document's own search takes linear time.
  for (auto each = a.begin(); each != a.end(); ++each) members[each.key()] = &*each;
  for (auto each = b.begin(); each != b.end(); ++each) {
    const auto found = members.find(each.key());
    if (found == members.end() || !is_same_json(*found->second, *each)) return false;
  }
  return true;
}

}  // namespace naru::broker
