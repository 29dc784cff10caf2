#include "broker/rules/payload_json.hpp"

#include <array>
#include <map>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "broker/rules/binary_numbers.hpp"
#include "broker/rules/value.hpp"
#include "storage/base/base64.hpp"
#include "storage/base/byte_writer.hpp"

namespace naru::broker {

namespace {

constexpr std::array<BytesView, 5> payload_kind_names = {"JSON", "CBOR", "MessagePack", "text",
                                                         "Protobuf"};

// The digits of the numbers that the decoder would change, and that reach it as floating point
// numbers. The key is the index among all floating point numbers of the payload.
using ExactNumbers = std::map<std::size_t, Bytes>;

// Writes the text while the decoder reads: no document, and no deeper than a scan would go.
class JsonWriter : public nlohmann::json_sax<nlohmann::json> {
 public:
  JsonWriter(Bytes& out, ExactNumbers exact_numbers)
      : out_(out), exact_numbers_(std::move(exact_numbers)) {}

  bool null() override { return put("null"); }
  bool boolean(bool value) override { return put(value ? "true" : "false"); }
  bool number_integer(number_integer_t value) override { return put(std::to_string(value)); }
  bool number_unsigned(number_unsigned_t value) override { return put(std::to_string(value)); }
  bool number_float(number_float_t value, const string_t&) override {
    const auto integer = exact_numbers_.find(floats_++);
    if (integer != exact_numbers_.end()) return put(integer->second);
    separate();
    append_json(out_, Value::of(double{value}));
    return true;
  }
  bool string(string_t& value) override { return text(value); }
  bool binary(binary_t& value) override {
    return text(encode_base64({reinterpret_cast<const char*>(value.data()), value.size()}));
  }
  bool start_object(std::size_t) override { return open('{'); }
  bool key(string_t& name) override {
    text(name);
    out_.push_back(':');
    is_first_ = true;
    return true;
  }
  bool end_object() override { return close('}'); }
  bool start_array(std::size_t) override { return open('['); }
  bool end_array() override { return close(']'); }
  bool parse_error(std::size_t, const std::string&, const nlohmann::detail::exception&) override {
    return false;
  }

 private:
  void separate() {
    if (!is_first_) out_.push_back(',');
    is_first_ = false;
  }
  bool put(BytesView value) {
    separate();
    out_ += value;
    return true;
  }
  bool text(BytesView value) {
    separate();
    append_json_text(out_, value);
    return true;
  }
  bool open(char bracket) {
    separate();
    out_.push_back(bracket);
    is_first_ = true;
    return ++depth_ <= scan_depth_max;
  }
  bool close(char bracket) {
    out_.push_back(bracket);
    is_first_ = false;
    --depth_;
    return true;
  }

  Bytes& out_;
  ExactNumbers exact_numbers_;
  std::size_t floats_ = 0;  // Floating point numbers read so far.
  bool is_first_ = true;
  std::size_t depth_ = 0;
};

// Follows the nesting of CBOR or MessagePack items, to find the keys of maps. The decoder takes
// only strings as keys, so integers are rewritten as their digits.
class ItemNesting {
 public:
  static constexpr std::uint64_t until_closed = std::uint64_t{1} << 62;

  // Call it at the start of each item. Returns true if the item is a key.
  bool start_item() {
    close_finished();
    if (open_.empty()) return false;
    return open_.back().items_left-- % 2 == 0 && open_.back().is_map;
  }
  // Returns false if the nesting is too deep.
  bool open(bool is_map, std::uint64_t size) {
    open_.push_back({is_map, is_map ? 2 * size : size});
    return open_.size() <= scan_depth_max;
  }
  void close() {
    close_finished();
    if (!open_.empty()) open_.pop_back();
  }

 private:
  struct Container {
    bool is_map;
    std::uint64_t items_left;
  };

  void close_finished() {
    while (!open_.empty() && open_.back().items_left == 0) open_.pop_back();
  }

  std::vector<Container> open_;
};

// Both formats put the length of a short string into its first byte.
void append_short_string(Bytes& out, unsigned empty_string, BytesView text) {
  out.append(1, static_cast<char>(empty_string + text.size())).append(text);
}

struct MsgpackHead {
  enum class Kind : std::uint8_t { other, natural, integer, bytes, extension, array, map };
  Kind kind = Kind::other;
  unsigned width = 0;  // The bytes that follow with the value or length.
  int value = 0;       // The value or length if `width` is 0.
};

MsgpackHead msgpack_head(std::uint8_t head) {
  using enum MsgpackHead::Kind;
  if (head < 0x80) return {natural, 0, head};
  if (head < 0x90) return {map, 0, head & 15};
  if (head < 0xa0) return {array, 0, head & 15};
  if (head < 0xc0) return {bytes, 0, head & 31};
  if (head < 0xc4) return {other};
  if (head < 0xc7) return {bytes, 1U << (head - 0xc4)};
  if (head < 0xca) return {extension, 1U << (head - 0xc7)};
  if (head < 0xcc) return {other, 4U << (head - 0xca)};
  if (head < 0xd0) return {natural, 1U << (head - 0xcc)};
  if (head < 0xd4) return {integer, 1U << (head - 0xd0)};
  if (head < 0xd9) return {extension, 0, 1 << (head - 0xd4)};
  if (head < 0xdc) return {bytes, 1U << (head - 0xd9)};
  if (head < 0xde) return {array, 2U << (head - 0xdc)};
  if (head < 0xe0) return {map, 2U << (head - 0xde)};
  return {integer, 0, head};
}

// Returns the payload with strings for its integer keys and its timestamps, or nothing if it is
// truncated or too deep.
std::optional<Bytes> plain_msgpack(BytesView packed, ExactNumbers& exact_numbers) {
  using Item = MsgpackHead::Kind;
  constexpr unsigned empty_string = 0xa0;
  std::size_t floats = 0;
  Bytes plain;
  plain.reserve(packed.size());
  ItemNesting nesting;
  while (!packed.empty()) {
    const auto [kind, width, small] = msgpack_head(static_cast<std::uint8_t>(packed.front()));
    const std::uint64_t value =
        width == 0 ? static_cast<std::uint64_t>(small) : big_endian_value(packed.substr(1, width));
    std::uint64_t size = 1 + width;
    if (kind == Item::bytes) size += value;
    if (kind == Item::extension) size += 1 + value;
    if (size > packed.size()) return std::nullopt;
    const bool is_key = nesting.start_item();
    if ((kind == Item::array || kind == Item::map) && !nesting.open(kind == Item::map, value))
      return std::nullopt;
    const BytesView item = packed.substr(0, static_cast<std::size_t>(size));
    const Bytes time = kind == Item::extension ? msgpack_time_text(item.substr(1 + width)) : "";
    if (kind == Item::other && width == 4) exact_numbers[floats] = float32_text(item.substr(1));
    if (kind == Item::other && width != 0) ++floats;
    if (!time.empty()) {
      append_short_string(plain, empty_string, time);
    } else if (is_key && kind == Item::natural) {
      append_short_string(plain, empty_string, std::to_string(value));
    } else if (is_key && kind == Item::integer) {
      const unsigned unused_bits = width == 0 ? 56 : 64 - 8 * width;
      const std::int64_t number = static_cast<std::int64_t>(value << unused_bits) >> unused_bits;
      append_short_string(plain, empty_string, std::to_string(number));
    } else {
      plain += item;
    }
    packed.remove_prefix(static_cast<std::size_t>(size));
  }
  return plain;
}

// The content of these CBOR tags is the index of an earlier string or shared value.
bool is_reference_tag(std::uint64_t tag) { return tag == 25 || tag == 29; }

// The same without what the decoder refuses and JSON has no word for: other tags are left
// out, and undefined is null; what read_exact_cbor_number() reads goes to `exact_numbers`.
// Nothing: a string that comes in chunks is itself a chunk of one (RFC
// 8949, 3.2.3 forbids it), for each of which the decoder would call itself, and a payload has room
// for a million of them.
std::optional<Bytes> plain_cbor(BytesView cbor, ExactNumbers& exact_numbers) {
  constexpr unsigned negative = 1, bytes = 2, text = 3, array = 4, map = 5, tag = 6, in_chunks = 31;
  constexpr std::uint8_t null = 0xf6, undefined = 0xf7, half = 0xf9, floating = 0xfb, end = 0xff;
  Bytes plain;
  plain.reserve(cbor.size());
  bool is_open = false;
  std::size_t floats = 0;
  ItemNesting nesting;
  while (!cbor.empty()) {
    const auto head = static_cast<std::uint8_t>(cbor.front());
    const unsigned kind = head >> 5, info = head & 31;
    const bool is_string = kind == bytes || kind == text;
    const bool is_key = !is_open && kind != tag && head != end && nesting.start_item();
    if (head == end && !is_open) nesting.close();
    std::uint64_t value = info;
    std::size_t size = 1;
    if (info == in_chunks) {
      if (is_string && is_open) return std::nullopt;
      if (is_string || head == end) is_open = is_string;
      value = 0;
    } else if (info >= 24) {
      size += std::size_t{1} << (info & 3);
      if (info > 27 || size > cbor.size()) break;  // The decoder will say so.
      value = big_endian_value(cbor.substr(1, size - 1));
    }
    if (kind == tag && is_reference_tag(value)) return std::nullopt;
    if (is_string && value > cbor.size() - size) break;
    if (is_string) size += static_cast<std::size_t>(value);
    if ((kind == array || kind == map) &&
        !nesting.open(kind == map, info == in_chunks ? ItemNesting::until_closed : value))
      return std::nullopt;
    if (is_key && kind <= negative && info != in_chunks) {
      append_short_string(plain, text << 5,
                          kind == negative ? negative_digits(value) : std::to_string(value));
    } else if (head == undefined) {
      plain.push_back(static_cast<char>(null));
    } else if (auto number = is_open ? std::nullopt : read_exact_cbor_number(cbor)) {
      if (kind == tag) nesting.start_item();
      ByteWriter writer{plain};
      writer.u8(floating);
      writer.u64(0);
      exact_numbers[floats++] = std::move(number->text);
      size = number->bytes;
    } else if (kind != tag) {
      plain += cbor.substr(0, size);
      if (head >= half && head <= floating) ++floats;
    }
    cbor.remove_prefix(size);
  }
  return plain.append(cbor);
}

}  // namespace

BytesView name(PayloadKind kind) { return payload_kind_names[static_cast<std::size_t>(kind)]; }

std::optional<Bytes> json_of(PayloadKind kind, BytesView payload) {
  Bytes text;
  if (kind == PayloadKind::raw) {
    append_json_text(text, payload);
    return is_json(text) ? std::optional{std::move(text)} : std::nullopt;  // Else it is no UTF-8.
  }
  ExactNumbers exact_numbers;
  const std::optional<Bytes> plain = kind == PayloadKind::cbor
                                         ? plain_cbor(payload, exact_numbers)
                                         : plain_msgpack(payload, exact_numbers);
  if (!plain) return std::nullopt;
  payload = *plain;
  using Format = nlohmann::json::input_format_t;
  JsonWriter writer{text, std::move(exact_numbers)};
  const Format format = kind == PayloadKind::cbor ? Format::cbor : Format::msgpack;
  if (!nlohmann::json::sax_parse(payload.begin(), payload.end(), &writer, format)) {
    return std::nullopt;
  }
  return text;
}

}  // namespace naru::broker
