// broker/rules/payload/protobuf_json.cpp
#include "broker/rules/payload/protobuf_json.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <chrono>
#include <cmath>
#include <map>
#include <span>

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>
#include <boost/container/small_vector.hpp>

#include "broker/text/json/json_scan.hpp"
#include "broker/text/repair_utf8.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {

namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::io::CodedInputStream;
using WireFormat = google::protobuf::internal::WireFormatLite;

// A message adds at most an object and an array, and a batch for the state adds two arrays.
static_assert(2 * protobuf_depth_max + 2 <= scan_depth_max);

// One occurrence of a field in a message. The default is the zero of every type.
struct WireValue {
  const ProtoField* field = nullptr;
  std::uint64_t bits = 0;
  BytesView bytes{};  // Of a string, a message or packed numbers.
};
using WireValues = boost::container::small_vector<WireValue, 16>;
using WireSpan = std::span<const WireValue>;

WireFormat::WireType wire_type_of(const ProtoField& field) {
  return WireFormat::WireTypeForFieldType(static_cast<WireFormat::FieldType>(field.type));
}

CodedInputStream input_of(BytesView bytes) {
  return CodedInputStream{reinterpret_cast<const std::uint8_t*>(bytes.data()),
                          static_cast<int>(bytes.size())};
}

// Reads a number, or the length of other values.
bool read_bits(CodedInputStream& input, WireFormat::WireType type, std::uint64_t& bits) {
  if (type == WireFormat::WIRETYPE_FIXED64) return input.ReadLittleEndian64(&bits);
  if (type != WireFormat::WIRETYPE_FIXED32) return input.ReadVarint64(&bits);
  std::uint32_t low = 0;
  const bool is_read = input.ReadLittleEndian32(&low);
  bits = low;
  return is_read;
}

const ProtoField* find_field(const ProtoType& type, int number) {
  const auto found = std::ranges::lower_bound(type.fields, number, {}, &ProtoField::number);
  return found != type.fields.end() && found->number == number ? &*found : nullptr;
}

// Removes the values of one field from the front of `values`, and returns them.
WireSpan take_values(WireSpan& values, const ProtoField& field) {
  std::size_t count = 0;
  while (count < values.size() && values[count].field == &field) ++count;
  const WireSpan taken = values.first(count);
  values = values.subspan(count);
  return taken;
}

WireValue last_of(WireSpan values) { return values.empty() ? WireValue{} : values.back(); }

// A member of a oneof clears the members that came before it.
void drop_replaced_members(WireValues& values) {
  std::map<const google::protobuf::OneofDescriptor*, const ProtoField*> last;
  for (auto each = values.rbegin(); each != values.rend(); ++each) {
    const auto* const oneof = each->field->descriptor->real_containing_oneof();
    if (oneof == nullptr) continue;
    const ProtoField*& member = last.try_emplace(oneof, each->field).first->second;
    if (member != each->field) member = nullptr;
    each->field = member;
  }
  const auto is_dropped = [](const WireValue& each) { return each.field == nullptr; };
  values.erase(std::remove_if(values.begin(), values.end(), is_dropped), values.end());
}

template <class Number>
void append_shortest(Bytes& out, Number number) {
  if (!std::isfinite(number)) {
    out += "null";
    return;
  }
  std::array<char, 32> digits{};
  const char* const end = std::to_chars(digits.begin(), digits.end(), number).ptr;
  out.append(digits.data(), static_cast<std::size_t>(end - digits.data()));
}

void append_enum(Bytes& out, const google::protobuf::EnumDescriptor& type, std::int32_t number) {
  if (BytesView{type.full_name()} == "google.protobuf.NullValue") {
    out += "null";
  } else if (const auto* const value = type.FindValueByNumber(number)) {
    append_json_text(out, value->name());
  } else {
    append_shortest(out, number);
  }
}

void append_scalar(Bytes& out, const ProtoField& field, const WireValue& value) {
  using enum FieldDescriptor::Type;
  const std::uint64_t bits = value.bits;
  const auto low = static_cast<std::uint32_t>(bits);
  switch (field.type) {
    case TYPE_DOUBLE: return append_shortest(out, std::bit_cast<double>(bits));
    case TYPE_FLOAT: return append_shortest(out, std::bit_cast<float>(low));
    case TYPE_INT64:
    case TYPE_SFIXED64: return append_shortest(out, static_cast<std::int64_t>(bits));
    case TYPE_INT32:
    case TYPE_SFIXED32: return append_shortest(out, static_cast<std::int32_t>(low));
    case TYPE_UINT64:
    case TYPE_FIXED64: return append_shortest(out, bits);
    case TYPE_UINT32:
    case TYPE_FIXED32: return append_shortest(out, low);
    case TYPE_SINT64: return append_shortest(out, WireFormat::ZigZagDecode64(bits));
    case TYPE_SINT32: return append_shortest(out, WireFormat::ZigZagDecode32(low));
    case TYPE_BOOL: out += bits != 0 ? "true" : "false"; return;
    case TYPE_ENUM:
      return append_enum(out, *field.descriptor->enum_type(), static_cast<std::int32_t>(low));
    case TYPE_STRING:
      if (is_utf8(value.bytes)) return append_json_text(out, value.bytes);
      return append_json_text(out, repair_utf8(value.bytes));
    default: return append_json_text(out, encode_base64(value.bytes));
  }
}

// Writes 0, 3, 6 or 9 digits of the fraction, and null outside the years 1 to 9999.
void append_timestamp(Bytes& out, std::int64_t seconds, std::int32_t nanos) {
  namespace chrono = std::chrono;
  if (seconds < -62'135'596'800 || seconds > 253'402'300'799 || nanos < 0 || nanos > 999'999'999) {
    out += "null";
    return;
  }
  const auto put = [&out](char before, std::int64_t number, std::size_t width) {
    out += before;
    out.append(width, '0');
    for (auto digit = out.rbegin(); number != 0; number /= 10)
      *digit++ = static_cast<char>('0' + number % 10);
  };
  const chrono::local_seconds moment{chrono::seconds{seconds}};
  const auto day = chrono::floor<chrono::days>(moment);
  const chrono::year_month_day date{day};
  const chrono::hh_mm_ss of_day{moment - day};
  put('"', static_cast<int>(date.year()), 4);
  put('-', static_cast<unsigned>(date.month()), 2);
  put('-', static_cast<unsigned>(date.day()), 2);
  put('T', of_day.hours().count(), 2);
  put(':', of_day.minutes().count(), 2);
  put(':', of_day.seconds().count(), 2);
  if (nanos != 0) {
    put('.', nanos, 9);
    while (out.ends_with("000")) out.resize(out.size() - 3);
  }
  out += "Z\"";
}

// Converts one payload. A function that returns false has set error_.
class ProtobufWalk {
 public:
  ProtobufWalk(BytesView payload, std::size_t bytes_max, ProtoTarget target)
      : payload_(payload), bytes_max_(bytes_max), target_(target) {
    out_.reserve(std::min(4 * payload.size(), bytes_max));
  }

  Result<ProtobufSchema::Decoded> run(const ProtoType& type) {
    const WireValue whole{.bytes = payload_};
    if (!write_message(type, {&whole, 1}, 1) || !check_size()) return Error{Errc::invalid, error_};
    return ProtobufSchema::Decoded{std::move(out_), unknown_fields_};
  }

 private:
  bool fail(Bytes text) {
    error_ = std::move(text);
    return false;
  }
  bool fail_at(BytesView rest) {
    return fail("the field at byte " + std::to_string(rest.data() - payload_.data()) +
                " is damaged or truncated");
  }
  bool check_size() {
    return out_.size() <= bytes_max_ ||
           fail("its JSON has more than " + std::to_string(bytes_max_) + " bytes");
  }

  // Every element is followed by a comma, and the bracket replaces the last one.
  bool end_element() {
    out_ += ',';
    return check_size();
  }
  bool end_list(char bracket) {
    if (out_.back() == ',') out_.pop_back();
    out_ += bracket;
    return true;
  }

  bool read_part(const ProtoType& type, BytesView bytes, WireValues& values) {
    CodedInputStream input = input_of(bytes);
    const auto rest = [&] {
      return bytes.substr(static_cast<std::size_t>(input.CurrentPosition()));
    };
    while (!rest().empty()) {
      const BytesView start = rest();
      const std::uint32_t tag = input.ReadTag();
      WireValue value{find_field(type, WireFormat::GetTagFieldNumber(tag))};
      if (value.field == nullptr) {
        if (!WireFormat::SkipField(&input, tag)) return fail_at(start);
        ++unknown_fields_;
        continue;
      }
      const WireFormat::WireType wire_type = WireFormat::GetTagWireType(tag);
      const bool has_length = wire_type == WireFormat::WIRETYPE_LENGTH_DELIMITED;
      const bool is_packed = wire_type != wire_type_of(*value.field);
      // The library would skip the field, and a moving car would have the speed 0.
      if (const auto& declared = *value.field->descriptor;
          is_packed && !(has_length && declared.is_repeated()))
        return fail("field " + declared.full_name() + " is not encoded as " + declared.type_name());
      if (!read_bits(input, wire_type, value.bits)) return fail_at(start);
      if (has_length) {
        if (value.bits > rest().size()) return fail_at(start);
        value.bytes = rest().substr(0, static_cast<std::size_t>(value.bits));
        input.Skip(static_cast<int>(value.bits));
      }
      if (!is_packed || !value.bytes.empty()) values.push_back(value);
    }
    return true;
  }

  // A message that occurs in several parts is their concatenation. Sorts the values by field.
  bool read_message(const ProtoType& type, WireSpan parts, WireValues& values) {
    for (const WireValue& part : parts) {
      if (!read_part(type, part.bytes, values)) return false;
    }
    if (type.has_oneof && values.size() > 1) drop_replaced_members(values);
    const std::span all{values.data(), values.size()};
    if (!std::ranges::is_sorted(all, {}, &WireValue::field))
      std::ranges::stable_sort(all, {}, &WireValue::field);
    return true;
  }

  bool write_message(const ProtoType& type, WireSpan parts, std::size_t depth) {
    if (depth > protobuf_depth_max)
      return fail("it has more than " + std::to_string(protobuf_depth_max) + " levels of nesting");
    const std::size_t unknown_before = unknown_fields_;
    WireValues read;
    if (!read_message(type, parts, read)) return false;
    WireSpan values{read.data(), read.size()};
    if (values.empty() && depth == 1) return fail("it has none of the fields of that type");
    const bool is_all_unknown = values.empty() && unknown_fields_ != unknown_before;
    if (type.form == ProtoType::Form::object || depth == 1) {
      return is_all_unknown && !is_type_confirmed_ ? write_unknown_object(type)
                                                   : write_object(type, values, depth);
    }
    if (is_all_unknown) {
      out_ += "null";
    } else if (type.form == ProtoType::Form::value) {
      const ProtoField& field = values.empty() ? type.fields.front() : *values.front().field;
      return write_field(field, take_values(values, field), depth);
    } else {
      const std::uint64_t seconds = last_of(take_values(values, type.fields.front())).bits;
      append_timestamp(out_, static_cast<std::int64_t>(seconds),
                       static_cast<std::int32_t>(last_of(values).bits));
    }
    return true;
  }

  // The message may be of another type, so its absent fields are not known to be zero.
  bool write_unknown_object(const ProtoType& type) {
    out_ += '{';
    if (target_ != ProtoTarget::record) {
      for (const ProtoField* field : type.expected) out_.append(field->member).append("null,");
    }
    return end_list('}');
  }

  // Takes no time for optional fields that are absent, however many the type has.
  bool write_object(const ProtoType& type, WireSpan values, std::size_t depth) {
    const auto is_scalar = [](const WireValue& each) { return each.field->message == nullptr; };
    const bool was_confirmed = is_type_confirmed_;
    is_type_confirmed_ = was_confirmed || std::ranges::any_of(values, is_scalar);
    out_ += '{';
    std::span expected{type.expected};
    while (!values.empty() || !expected.empty()) {
      const bool is_expected =
          values.empty() || (!expected.empty() && expected.front() <= values.front().field);
      const ProtoField& field = is_expected ? *expected.front() : *values.front().field;
      if (is_expected) expected = expected.subspan(1);
      const WireSpan own = take_values(values, field);
      if (own.empty() && field.descriptor->is_required())
        return fail("required field " + field.descriptor->full_name() + " is missing");
      out_ += field.member;
      if (!write_field(field, own, depth) || !end_element()) return false;
    }
    is_type_confirmed_ = was_confirmed;
    return end_list('}');
  }

  bool write_field(const ProtoField& field, WireSpan values, std::size_t depth) {
    if (!field.descriptor->is_repeated()) return write_single(field, values, depth);
    if (field.descriptor->is_map()) return write_map(*field.message, values, depth);
    const bool is_number = wire_type_of(field) != WireFormat::WIRETYPE_LENGTH_DELIMITED;
    out_ += '[';
    for (const WireValue& each : values) {
      if (is_number && !each.bytes.empty()) {
        if (!write_packed(field, each.bytes)) return false;
      } else if (!write_single(field, {&each, 1}, depth) || !end_element()) {
        return false;
      }
    }
    return end_list(']');
  }

  bool write_single(const ProtoField& field, WireSpan values, std::size_t depth) {
    if (field.message != nullptr) return write_message(*field.message, values, depth + 1);
    append_scalar(out_, field, last_of(values));
    return true;
  }

  bool write_packed(const ProtoField& field, BytesView bytes) {
    CodedInputStream input = input_of(bytes);
    while (static_cast<std::size_t>(input.CurrentPosition()) < bytes.size()) {
      WireValue value;
      if (!read_bits(input, wire_type_of(field), value.bits)) return fail_at(bytes);
      append_scalar(out_, field, value);
      if (!end_element()) return false;
    }
    return true;
  }

  // The last entry of a key counts. Sorts the keys, since encoders write them in any order.
  bool write_map(const ProtoType& entry_type, WireSpan entries, std::size_t depth) {
    const ProtoField& key_field = entry_type.fields.front();
    std::map<Bytes, std::vector<WireValue>> members;
    for (const WireValue& entry : entries) {
      WireValues read;
      if (!read_message(entry_type, {&entry, 1}, read)) return false;
      WireSpan values{read.data(), read.size()};
      Bytes key;
      append_scalar(key, key_field, last_of(take_values(values, key_field)));
      if (!key.starts_with('"')) key.insert(0, 1, '"').push_back('"');
      members[std::move(key)].assign(values.begin(), values.end());
    }
    out_ += '{';
    for (const auto& [key, values] : members) {
      out_.append(key).push_back(':');
      if (!write_single(entry_type.fields.back(), values, depth) || !end_element()) return false;
    }
    return end_list('}');
  }

  BytesView payload_;
  std::size_t bytes_max_;
  ProtoTarget target_;
  // Set inside a message that has a scalar field of its type. Unknown fields below that message
  // come from a newer schema, not from another type.
  bool is_type_confirmed_ = false;
  Bytes out_;
  Bytes error_;
  std::size_t unknown_fields_ = 0;
};

}  // namespace

Result<ProtobufSchema::Decoded> protobuf_to_json(const ProtoType& type, BytesView payload,
                                                 std::size_t bytes_max, ProtoTarget target) {
  // An empty payload also clears a retained message, which must not set every value to zero.
  if (payload.empty()) return Error{Errc::invalid, "it is empty"};
  if (payload.size() > bytes_max)
    return Error{Errc::invalid, "it has more than " + std::to_string(bytes_max) + " bytes"};
  return ProtobufWalk{payload, bytes_max, target}.run(type);
}

}  // namespace naru::broker
