#include "broker/rules/payload_json.hpp"

#include <array>
#include <map>
#include <utility>

#include <nlohmann/json.hpp>

#include "broker/rules/value.hpp"
#include "storage/base/base64.hpp"
#include "storage/base/byte_writer.hpp"

namespace naru::broker {

namespace {

constexpr std::array<BytesView, 5> payload_kind_names = {"JSON", "CBOR", "MessagePack", "text",
                                                         "Protobuf"};

// The digits of the CBOR integers that reach the decoder as floating point numbers. The key is the
// index among all floating point numbers of the payload.
using LongIntegers = std::map<std::size_t, Bytes>;

// Returns -1 - value.
Bytes negative_digits(std::uint64_t value) {
  return value + 1 == 0 ? "-18446744073709551616" : "-" + std::to_string(value + 1);
}

// Writes the text while the decoder reads: no document, and no deeper than a scan would go.
class JsonWriter : public nlohmann::json_sax<nlohmann::json> {
 public:
  JsonWriter(Bytes& out, LongIntegers long_integers)
      : out_(out), long_integers_(std::move(long_integers)) {}

  bool null() override { return put("null"); }
  bool boolean(bool value) override { return put(value ? "true" : "false"); }
  bool number_integer(number_integer_t value) override { return put(std::to_string(value)); }
  bool number_unsigned(number_unsigned_t value) override { return put(std::to_string(value)); }
  bool number_float(number_float_t value, const string_t&) override {
    const auto integer = long_integers_.find(floats_++);
    if (integer != long_integers_.end()) return put(integer->second);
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
  LongIntegers long_integers_;
  std::size_t floats_ = 0;  // Floating point numbers read so far.
  bool is_first_ = true;
  std::size_t depth_ = 0;
};

// The same without what the decoder refuses and JSON has no word for: tags are left out, and
// undefined is null; an integer below -2^63 goes to `long_integers`, since the decoder would
// make another integer of it. Nothing: a string that comes in chunks is itself a chunk of one (RFC
// 8949, 3.2.3 forbids it), for each of which the decoder would call itself, and a payload has room
// for a million of them.
std::optional<Bytes> plain_cbor(BytesView cbor, LongIntegers& long_integers) {
  constexpr unsigned negative = 1, bytes = 2, text = 3, tag = 6, in_chunks = 31;
  constexpr std::uint8_t null = 0xf6, undefined = 0xf7, half = 0xf9, floating = 0xfb, end = 0xff;
  Bytes plain;
  plain.reserve(cbor.size());
  bool is_open = false;
  std::size_t floats = 0;
  while (!cbor.empty()) {
    const auto head = static_cast<std::uint8_t>(cbor.front());
    const unsigned kind = head >> 5, info = head & 31;
    const bool is_string = kind == bytes || kind == text;
    std::uint64_t value = info;
    std::size_t size = 1;
    if (info == in_chunks) {
      if (is_string && is_open) return std::nullopt;
      if (is_string || head == end) is_open = is_string;
      value = 0;
    } else if (info >= 24) {
      size += std::size_t{1} << (info & 3);
      if (info > 27 || size > cbor.size()) break;  // The decoder will say so.
      value = 0;
      for (const char each : cbor.substr(1, size - 1)) {
        value = value << 8 | static_cast<std::uint8_t>(each);
      }
    }
    if (is_string && value > cbor.size() - size) break;
    if (is_string) size += static_cast<std::size_t>(value);
    if (head == undefined) {
      plain.push_back(static_cast<char>(null));
    } else if (kind == negative && value >> 63 != 0) {
      ByteWriter writer{plain};
      writer.u8(floating);
      writer.u64(0);
      long_integers[floats++] = negative_digits(value);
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
  std::optional<Bytes> plain;
  LongIntegers long_integers;
  if (kind == PayloadKind::cbor) {
    plain = plain_cbor(payload, long_integers);
    if (!plain) return std::nullopt;
    payload = *plain;
  }
  using Format = nlohmann::json::input_format_t;
  JsonWriter writer{text, std::move(long_integers)};
  const Format format = kind == PayloadKind::cbor ? Format::cbor : Format::msgpack;
  if (!nlohmann::json::sax_parse(payload.begin(), payload.end(), &writer, format)) {
    return std::nullopt;
  }
  return text;
}

}  // namespace naru::broker
