#include "broker/rules/functions.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstring>

#include "broker/mqtt/properties.hpp"
#include "broker/rules/decoding_functions.hpp"
#include "broker/rules/unix_time.hpp"
#include "broker/rules/zone/geo_point.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/hex.hpp"
#include "broker/text/time_text.hpp"
#include "broker/text/time_zone.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {

namespace {

using Arguments = std::span<const Value>;
using Kind = Value::Kind;

constexpr std::size_t arguments_max = 32;

char upper(char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 32) : c; }

Value mapped(Scope& scope, BytesView text, char (*map)(char)) {
  Bytes& made = scope.texts.make();
  std::ranges::transform(text, std::back_inserter(made), map);
  return Value::of(BytesView{made});
}

std::int64_t characters(BytesView text) {
  return std::ranges::count_if(text, [](char c) { return (c & 0xc0) != 0x80; });
}

// ---- text --------------------------------------------------------------------------------------

Value length(Scope& scope, Arguments a) {
  if (a[0].kind == Kind::text) return Value::of(characters(a[0].text));
  if (a[0].is_null()) return {};
  if (a[0].kind != Kind::json || a[0].text.front() != '[') {
    scope.fail("length() takes a text or an array");
    return {};
  }
  std::int64_t count = 0;
  JsonWalk::Entry entry;
  for (JsonWalk walk{a[0].text}; walk.next(entry);) ++count;
  return Value::of(count);
}

Value substring(Scope&,
                Arguments a) {  // By COUNT characters from position FROM, which counts from 0.
  const BytesView text = a[0].text;
  const double first = std::max(0.0, a[1].number());
  const double last = a.size() > 2 ? first + std::max(0.0, a[2].number()) : 1e18;
  double place = -1;
  std::size_t begin = text.size(), end = text.size();
  for (std::size_t i = 0; i < text.size(); ++i) {
    if ((text[i] & 0xc0) == 0x80) continue;
    ++place;
    if (place >= first) begin = std::min(begin, i);
    if (place >= last) end = std::min(end, i);
  }
  return Value::of(text.substr(begin, end - std::min(begin, end)));
}

// A device can choose both strings. Unlike find(), memmem() stays linear for any pair.
Value contains_text(Scope&, Arguments a) {
  const BytesView text = a[0].text, part = a[1].text;
  if (part.empty() || text.empty()) return Value::of(part.empty());
  return Value::of(::memmem(text.data(), text.size(), part.data(), part.size()) != nullptr);
}

Value concat(Scope& scope, Arguments a) {
  const std::size_t bytes_max = 65'536 + 4 * scope.message.payload.size();
  Bytes& made = scope.texts.make();
  for (const Value& each : a) {
    if (each.is_null()) return {};
    append_plain(made, each);
    if (made.size() > bytes_max) {
      scope.fail("concat() exceeds 64 KiB plus four times the payload");
      return {};
    }
  }
  return Value::of(BytesView{made});
}

Value as_number(Scope& scope, Arguments a) {
  if (a[0].is_number()) return a[0];
  if (a[0].kind != Kind::text) return {};
  JsonSpan whole;
  const JsonPath path;
  BytesView text = a[0].text;
  if (text.ends_with('\0')) text.remove_suffix(1);  // collectd sends the end of its C string.
  const bool good = scan_json(text, {&path, 1}, {&whole, 1});
  return good && whole.kind == JsonSpan::Kind::number ? value_of(whole, scope.texts) : Value{};
}

// ---- numbers -----------------------------------------------------------------------------------

Value whole(double number) {  // An integer where it is one that can be told exactly.
  constexpr double exact = 9'007'199'254'740'992;
  if (std::abs(number) > exact || number != std::floor(number)) return Value::of(number);
  return Value::of(static_cast<std::int64_t>(number));
}

Value rounded(Scope&, Arguments a) {
  if (is_integer(a[0]) && (a.size() == 1 || a[1].number() >= 0)) return a[0];
  if (a.size() == 1) return whole(std::round(a[0].number()));
  const double scale = std::pow(10.0, std::clamp(std::round(a[1].number()), -15.0, 15.0));
  return whole(std::round(a[0].number() * scale) / scale);
}

Value absolute(Scope& scope, Arguments a) {
  if (a[0].number() >= 0) return a[0];
  const bool is_exact = is_integer(a[0]) || needs_digits(a[0]);
  return is_exact ? negated(a[0], scope.texts) : whole(-a[0].number());
}

Value extreme(Arguments a, int wanted) {
  const Value* best = &a[0];
  for (const Value& each : a) {
    if (order_of(each, *best) == wanted) best = &each;
  }
  return *best;
}

Value distance(Scope&, Arguments a) {
  return Value::of(metres_between({a[0].number(), a[1].number()}, {a[2].number(), a[3].number()}));
}

// ---- times -------------------------------------------------------------------------------------

// Reads a time as a rule's `time` does. A smaller number than the seconds of 2001 stays
// milliseconds.
std::optional<double> millis_of_argument(Scope& scope, const Value& time) {
  constexpr double seconds_of_2001 = 1e9, seconds_of_2286 = 1e10;
  const Value number = number_in_cell(time);
  if (number.is_number() && !is_compact_time(number) &&
      (number.number() < seconds_of_2001 ||
       (number.number() >= seconds_of_2286 && number.number() < 1e15)))
    return number.number();
  const std::optional<double> millis = unix_millis_of(time, scope.local_time());
  if (!millis && !time.is_null()) scope.fail("the time is not a Unix or ISO 8601 time");
  return millis;
}

// Of a time and a zone; null if one of them is not valid.
template <class Make>
Value at_zone(Scope& scope, Arguments a, Make&& make) {
  constexpr double farthest = 300'000'000'000'000;  // In milliseconds; beyond any calendar here.
  const std::optional<double> time = millis_of_argument(scope, a[0]);
  if (!time || std::abs(*time) > farthest) return {};
  const auto millis = static_cast<std::int64_t>(*time);
  const auto zone =
      a.size() > 1 ? zone_minutes_at(a[1].text, millis) : std::optional<std::int64_t>{0};
  return zone ? make(millis, *zone) : Value{};
}

Value iso_time(Scope& scope, Arguments a) {
  return at_zone(scope, a, [&](std::int64_t millis, std::int64_t zone) {
    Bytes& made = scope.texts.make();
    append_iso_time(made, millis, zone);
    return made.empty() ? Value{} : Value::of(BytesView{made});
  });
}

Value parse_time(Scope& scope, Arguments a) {
  const auto millis = parse_time_text(a[0].text, scope.local_time());
  return millis ? Value::of(*millis) : Value{};
}

// ---- the message and its table -----------------------------------------------------------------

Value property(Scope& scope, Arguments a) {
  for (const mqtt::Property& each : mqtt::PropertyRange{scope.message.properties}) {
    if (each.id == mqtt::property::user_property) {
      if (each.bytes == a[0].text) return Value::of(each.value);
      continue;
    }
    const auto row = std::ranges::find(mqtt::property_rows(), each.id, &mqtt::PropertyRow::id);
    if (row->name != a[0].text) continue;
    if (row->wire == mqtt::Wire::binary) {
      Bytes& text = scope.texts.make();
      text = encode_base64(each.bytes);
      return Value::of(BytesView{text});
    }
    if (row->wire == mqtt::Wire::utf8) return Value::of(each.bytes);
    return Value::of(std::int64_t{each.number});
  }
  const bool asks_time = a[0].text == expiry_name && scope.message.expires_in;
  return asks_time ? Value::of(std::int64_t{*scope.message.expires_in}) : Value{};
}

Value lookup(Scope& scope, Arguments a) {
  scope.has_missed_row = scope.row == nullptr;
  return scope.row == nullptr ? Value{} : scope.table->cell(*scope.row, a[0].text, scope.texts);
}

template <Bytes (*encode)(BytesView)>
Value encoded_payload(Scope& scope, Arguments) {
  Bytes& text = scope.texts.make();
  text = encode(scope.message.payload);
  return Value::of(BytesView{text});
}

Value device_in_zone(Scope& scope, Arguments a) {
  if (scope.device == nullptr) return {};
  return scope.device->in_zone(scope, a[0].text,
                               a.size() > 1 ? std::optional{a[1].number()} : std::nullopt);
}

Value device_tag(Scope& scope, Arguments a) {
  return scope.device == nullptr ? Value{} : scope.device->tag(a[0].text);
}

// clang-format off
constexpr FunctionRow rows[] = {
  {"received_at", "received_at()", "when the broker received the message, in Unix milliseconds", "",
   [](Scope& s, Arguments) { return Value::of(static_cast<std::int64_t>(s.message.stamp.received_at)); }, false, true},
  {"property", "property(NAME)", "an MQTT 5 property: a user property, content_type, response_topic, correlation_data (in base64), payload_format_indicator (0 or 1), or message_expiry_interval (remaining seconds)", "t", property, false, true},
  {"payload_base64", "payload_base64()", "the bytes of the payload in base64", "", encoded_payload<encode_base64>, false, true},
  {"payload_hex", "payload_hex()", "the bytes of the payload in hexadecimal", "", encoded_payload<encode_hex>, false, true},
  {"lookup", "lookup(COLUMN)", "that column of the message's row in the rule's lookup table", "t", lookup},
  {"parse_time", "parse_time(TEXT)", "a date and time converted to Unix milliseconds; without a zone, in the rule's time_zone or UTC", "t", parse_time},
  {"iso_time", "iso_time(TIME[, ZONE])", "a Unix or ISO 8601 time as ISO 8601; ZONE is a name such as 'Asia/Seoul' or an offset such as '+09:00', and by default UTC", "a[t]", iso_time},
  {"hour", "hour(TIME[, ZONE])", "0 to 23", "a[t]",
   [](Scope& s, Arguments a) { return at_zone(s, a, [](auto t, auto zone) { return Value::of(civil_time(t, zone).hour()); }); }},
  {"weekday", "weekday(TIME[, ZONE])", "1 (Monday) to 7 (Sunday)", "a[t]",
   [](Scope& s, Arguments a) { return at_zone(s, a, [](auto t, auto zone) { return Value::of(civil_time(t, zone).weekday()); }); }},
  {"distance", "distance(LAT1, LON1, LAT2, LON2)", "metres between two coordinates", "nnnn", distance},
  {"abs", "abs(NUMBER)", "the absolute value", "n", absolute},
  {"round", "round(NUMBER[, DIGITS])", "rounded to DIGITS decimal places", "n[n]", rounded},
  {"floor", "floor(NUMBER)", "rounded down to an integer", "n",
   [](Scope&, Arguments a) { return is_integer(a[0]) ? a[0] : whole(std::floor(a[0].number())); }},
  {"min", "min(NUMBER, ...)", "the smallest argument", "n*", [](Scope&, Arguments a) { return extreme(a, -1); }},
  {"max", "max(NUMBER, ...)", "the largest argument", "n*", [](Scope&, Arguments a) { return extreme(a, 1); }},
  {"lower", "lower(TEXT)", "A to Z in lower case", "t", [](Scope& s, Arguments a) { return mapped(s, a[0].text, lower_letter); }},
  {"upper", "upper(TEXT)", "a to z in upper case", "t", [](Scope& s, Arguments a) { return mapped(s, a[0].text, upper); }},
  {"starts_with", "starts_with(TEXT, START)", "true if TEXT starts with START", "tt",
   [](Scope&, Arguments a) { return Value::of(a[0].text.starts_with(a[1].text)); }},
  {"ends_with", "ends_with(TEXT, END)", "true if TEXT ends with END", "tt",
   [](Scope&, Arguments a) { return Value::of(a[0].text.ends_with(a[1].text)); }},
  {"contains", "contains(TEXT, PART)", "true if TEXT contains PART", "tt", contains_text},
  {"substring", "substring(TEXT, FROM[, COUNT])", "COUNT characters from position FROM, which counts from 0", "tn[n]", substring},
  {"concat", "concat(VALUE, ...)", "the values joined into one string", "a*", concat},
  {"length", "length(VALUE)", "the number of characters in a string or elements in an array", "a", length},
  {"number", "number(VALUE)", "a string converted to a number; null if it is not a number", "a", as_number},
  {"split", "split(TEXT, SEPARATOR)", "the parts of TEXT, as an array", "tt", split_text},
  {"topic_from", "topic_from(LEVEL[, SEPARATOR])", "the topic from that level on, with SEPARATOR in place of each /", "n[t]", topic_from, false, true},
  {"unwrap", "unwrap(VALUE)", "an object's only non-null value, as in a Protobuf oneof; any other value unchanged", "a", unwrap_member},
  {"base64_hex", "base64_hex(TEXT)", "bytes in base64 converted to hexadecimal", "t", base64_to_hex},
  {"uint_be", "uint_be(HEX, OFFSET, SIZE)", "the unsigned big-endian integer in SIZE bytes from byte OFFSET", "tnn", [](Scope& s, Arguments a) { return read_integer(s, a, {.is_signed = false, .is_big_endian = true}); }},
  {"uint_le", "uint_le(HEX, OFFSET, SIZE)", "the unsigned little-endian integer in SIZE bytes from byte OFFSET", "tnn", [](Scope& s, Arguments a) { return read_integer(s, a, {.is_signed = false, .is_big_endian = false}); }},
  {"int_be", "int_be(HEX, OFFSET, SIZE)", "the signed big-endian integer in SIZE bytes from byte OFFSET", "tnn", [](Scope& s, Arguments a) { return read_integer(s, a, {.is_signed = true, .is_big_endian = true}); }},
  {"int_le", "int_le(HEX, OFFSET, SIZE)", "the signed little-endian integer in SIZE bytes from byte OFFSET", "tnn", [](Scope& s, Arguments a) { return read_integer(s, a, {.is_signed = true, .is_big_endian = false}); }},
  {"bits", "bits(INTEGER, FROM[, COUNT])", "COUNT bits, or one, from bit FROM; bit 0 is the lowest", "nn[n]", take_bits},
  {"in_zone", "in_zone(NAME[, MARGIN_M])", "only in conditions on a device's state: true in the zone, false beyond its margin, null in the margin or without a fix", "t[n]", device_in_zone, true},
  {"tag", "tag(KEY)", "only in conditions on a device's state: that tag of the device, or null", "t", device_tag, true},
};
// clang-format on

}  // namespace

std::size_t FunctionRow::least() const {
  const BytesView needed = kinds.substr(0, kinds.find('['));
  return needed.size() - (needed.ends_with('*') ? 1 : 0);
}

std::size_t FunctionRow::most() const {
  if (kinds.ends_with('*')) return arguments_max;
  return kinds.size() - (kinds.ends_with(']') ? 2 : 0);
}

char FunctionRow::kind_of(std::size_t argument) const {
  if (kinds.ends_with('*')) return kinds[std::min(argument, kinds.size() - 2)];
  return kinds[argument + (argument >= least() ? 1 : 0)];
}

Bytes fault_of_last(BytesView function, const Bytes* last) {
  constexpr std::array<BytesView, 2> not_kept = {"subscription_identifier", "topic_alias"};
  if (last == nullptr) {
    return function == "lookup" ? "write lookup('COLUMN'): double quotes name a field" : "";
  }
  if (function == "property" && std::ranges::find(not_kept, *last) != not_kept.end()) {
    return "cannot read the property " + *last + " here";
  }
  const bool has_zone = function == "iso_time" || function == "hour" || function == "weekday";
  if (!has_zone || zone_minutes_at(*last, 0) || parse_time_text(*last)) return {};
  return "'" + *last +
         "' is not a valid time zone: use a name such as 'Asia/Seoul', or an offset such as "
         "'+09:00'";
}

std::span<const FunctionRow> functions() { return rows; }

const FunctionRow* find_function(BytesView name) {
  const auto* const found = std::ranges::find(rows, name, &FunctionRow::name);
  return found == std::end(rows) ? nullptr : found;
}

}  // namespace naru::broker
