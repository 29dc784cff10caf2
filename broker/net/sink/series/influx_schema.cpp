// broker/net/sink/series/influx_schema.cpp
#include "broker/net/sink/series/influx_schema.hpp"

#include <algorithm>
#include <array>

#include "broker/net/aws/aws_documents.hpp"
#include "broker/net/http_client/http_transport.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

constexpr Seconds field_keys_interval{30};

// Reads the fields of a line in order. Names are valid until the next call.
class LineFields {
 public:
  explicit LineFields(const BatchItem& item) : line_(item.data) {
    if (item.fate != BatchItem::Fate::pending) line_ = {};
    measurement = unescape(take(',', ' '), measurement_scratch_);
    series_ = field_id(0, measurement);
    take(' ', ' ');
  }

  bool next() {
    if (at_ >= line_.size() || (name_end != 0 && line_[at_] == ' ')) return false;
    ++at_;
    name = unescape(take('=', '='), name_scratch_);
    id = field_id(series_, name);
    name_end = at_++;
    const JsonSpan::Kind kind = kind_of_json(line_.at(at_));
    if (kind == JsonSpan::Kind::text) {
      ++at_;
      take('"', '"');
    }
    take(',', ' ');
    type = field_type_of({kind, line_.substr(name_end + 1, at_ - name_end - 1)});
    return true;
  }

  BytesView measurement, name;
  FieldId id = 0;
  FieldType type = FieldType::number;
  std::size_t name_end = 0;  // An offset in the line.

 private:
  // Advances to the first of these characters that is not escaped.
  BytesView take(char end, char other_end) {
    const std::size_t begin = at_;
    while (at_ < line_.size() && line_[at_] != end && line_[at_] != other_end) {
      at_ += line_[at_] == '\\' ? 2U : 1U;
    }
    return line_.substr(begin, at_ - begin);
  }

  // A name has no backslash of its own.
  static BytesView unescape(BytesView escaped, Bytes& scratch) {
    if (escaped.find('\\') == BytesView::npos) return escaped;
    std::erase(scratch.assign(escaped), '\\');
    return scratch;
  }

  BytesView line_;
  std::size_t at_ = 0;
  FieldId series_ = 0;
  Bytes measurement_scratch_, name_scratch_;
};

BytesView influx_type_name(FieldType type) {
  if (type == FieldType::number) return "float";
  return type == FieldType::boolean ? "boolean" : "string";
}

FieldType parse_influx_type(BytesView name) {
  for (const FieldType type : {FieldType::number, FieldType::boolean, FieldType::text}) {
    if (name == influx_type_name(type)) return type;
  }
  return FieldType::custom;
}

Bytes moved_field_suffix(FieldType type) { return "__" + Bytes{influx_type_name(type)}; }

// Returns the text from after `before` up to any character of `ends`. Empty if `before` is missing.
BytesView text_after(BytesView text, BytesView before, BytesView ends) {
  const std::size_t at = text.find(before);
  if (at == BytesView::npos) return {};
  text.remove_prefix(at + before.size());
  return text.substr(0, text.find_first_of(ends));
}

struct TypeConflict {
  BytesView measurement;  // Empty for InfluxDB 3, which names the line instead.
  BytesView field, sent, stored;
};

TypeConflict parse_type_conflict(BytesView message) {
  if (message.starts_with("invalid column type")) {
    return {{},
            text_after(message, "for column '", "'"),
            text_after(message, "got iox::column_type::field::", ", "),
            text_after(message, "expected iox::column_type::field::", ", ")};
  }
  return {text_after(message, "on measurement \"", "\""),
          text_after(message, "input field \"", "\""), text_after(message, "\" is type ", ", "),
          text_after(message, "already exists as type ", ", ")};
}

JsonSpan json_value_at(BytesView json, const JsonPath& path) {
  JsonSpan found;
  return scan_json(json, {&path, 1}, {&found, 1}) ? found : JsonSpan{};
}

JsonWalk walk_array_at(BytesView json, const JsonPath& path) {
  const JsonSpan found = json_value_at(json, path);
  return JsonWalk{found.kind == JsonSpan::Kind::array ? found.raw : "[]"};
}

Bytes string_element(BytesView array, std::size_t index) {
  const JsonSpan found = json_value_at(array, {index});
  Bytes scratch;
  return Bytes{found.kind == JsonSpan::Kind::text ? said(found, scratch) : ""};
}

}  // namespace

bool InfluxSchema::needs_field_keys(Instant now) const {
  const std::lock_guard lock{mutex_};
  return !loaded_at_ || (has_conflict_ && now >= *loaded_at_ + field_keys_interval);
}

void InfluxSchema::load_field_keys(BytesView response, Instant now) {
  const std::lock_guard lock{mutex_};
  const bool is_reload = has_conflict_;
  loaded_at_ = now;
  has_conflict_ = has_warned_ = false;
  const JsonSpan result = json_value_at(response, {"results", std::size_t{0}});
  if (result.kind != JsonSpan::Kind::object) return;
  if (!json_string_member(result.raw, "error").empty()) return;
  if (is_reload) types_.forget_stored();
  JsonWalk::Entry series, row;
  for (JsonWalk all = walk_array_at(result.raw, {"series"}); all.next(series);) {
    const FieldId measurement = field_id(0, json_string_member(series.value.raw, "name"));
    for (JsonWalk rows = walk_array_at(series.value.raw, {"values"}); rows.next(row);) {
      types_.add_stored(field_id(measurement, string_element(row.value.raw, 0)),
                        parse_influx_type(string_element(row.value.raw, 1)));
    }
  }
}

void InfluxSchema::screen(std::span<BatchItem> items) {
  const std::lock_guard lock{mutex_};
  for (const BatchItem& item : items) {
    for (LineFields field{item}; field.next();) types_.vote(field.id, field.type, item.key_hash);
  }
  for (BatchItem& item : items) screen_line(item);
}

void InfluxSchema::screen_line(BatchItem& item) {
  Bytes changed;
  std::size_t copied = 0;
  for (LineFields field{item}; field.next();) {
    const FieldTypes::Verdict verdict = types_.check(field.id, field.type);
    if (verdict == FieldTypes::Verdict::fits) continue;
    has_conflict_ = true;
    if (verdict == FieldTypes::Verdict::odd) {
      return item.reject("field type conflict: '" + printable_excerpt(field.name) + "' is a " +
                         Bytes{influx_type_name(field.type)} +
                         " here, but not in other points of '" +
                         printable_excerpt(field.measurement) + "'");
    }
    const Bytes suffix = moved_field_suffix(field.type);
    if (field.name.ends_with(suffix)) continue;  // An earlier attempt has moved the value.
    changed.append(item.data, copied, field.name_end - copied).append(suffix);
    copied = field.name_end;
  }
  item.data.replace(0, copied, changed);
}

void InfluxSchema::on_stored(std::span<const BatchItem> items) {
  const std::lock_guard lock{mutex_};
  for (const BatchItem& item : items) {
    for (LineFields field{item}; field.next();) types_.add_stored(field.id, field.type);
  }
}

bool InfluxSchema::avoid_conflict(BytesView message, std::span<BatchItem> items) {
  const TypeConflict conflict = parse_type_conflict(message);
  const FieldType type = parse_influx_type(conflict.sent);
  // The sink writes no integers, so no device has caused a conflict with one.
  if (type == FieldType::custom || parse_influx_type(conflict.stored) == FieldType::custom) {
    return false;
  }
  const std::lock_guard lock{mutex_};
  has_conflict_ = true;
  bool is_changed = false;
  for (BatchItem& item : items) {
    for (LineFields field{item}; field.next();) {
      if (!conflict.measurement.empty() && field.measurement != conflict.measurement) break;
      if (field.name != conflict.field || influx_type_name(field.type) != conflict.sent) continue;
      if (type == FieldType::number || types_.has_majority(field.id, type)) {
        item.data.insert(field.name_end, moved_field_suffix(type));
        is_changed = true;
      }
      break;
    }
  }
  if (is_changed && !std::exchange(has_warned_, true)) {
    log(Severity::warning, "sink_field_moved",
        {{"sink", sink_},
         {"field", printable_excerpt(conflict.field)},
         {"to", printable_excerpt(conflict.field) + moved_field_suffix(type)}});
  }
  return is_changed;
}

}  // namespace naru::broker
