// broker/sink/series/influx_schema.cpp
#include "broker/sink/series/influx_schema.hpp"

#include <algorithm>
#include <array>

#include "broker/net/aws/aws_documents.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

constexpr Seconds field_keys_interval{30};

FieldType parse_influx_type(BytesView name) {
  for (const FieldType type : {FieldType::number, FieldType::boolean, FieldType::text}) {
    if (name == field_type_name(type)) return type;
  }
  return FieldType::custom;
}

// Gives the suffix of its type to each field for which `must_move` returns true.
template <class Predicate>
void move_fields(BatchItem& item, Predicate must_move) {
  Bytes changed;
  std::size_t copied = 0;
  for (LineFields field{item}; field.next();) {
    if (!must_move(field)) continue;
    changed.append(item.data, copied, field.name_end - copied) += typed_field_suffix(field.type);
    copied = field.name_end;
  }
  item.data.replace(0, copied, changed);
}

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
  const bool is_stale = is_stale_ || (shares_ && shares_->has_new_names());
  return !loaded_at_ || (is_stale && now >= *loaded_at_ + field_keys_interval);
}

void InfluxSchema::load_field_keys(const HttpReply& reply, bool is_version_3, Instant now) {
  const std::lock_guard lock{mutex_};
  const bool is_reload = is_stale_;
  loaded_at_ = now;
  has_logged_move_ = has_logged_share_ = false;
  const JsonSpan result = json_value_at(reply.body, {"results", std::size_t{0}});
  const bool is_answered =
      result.kind == JsonSpan::Kind::object && json_string_member(result.raw, "error").empty();
  is_stale_ = !is_answered && reply.status != 401 && reply.status != 403;
  if (!is_answered) return;
  if (is_reload) types_.forget_stored();
  if (is_version_3 && !shares_) shares_.emplace();
  InfluxShares::Tables tables;
  JsonWalk::Entry series, row;
  for (JsonWalk all = walk_array_at(result.raw, {"series"}); all.next(series);) {
    const FieldId table = field_id(0, json_string_member(series.value.raw, "name"));
    for (JsonWalk rows = walk_array_at(series.value.raw, {"values"}); rows.next(row);) {
      const FieldId id = field_id(table, string_element(row.value.raw, 0));
      types_.add_stored(id, parse_influx_type(string_element(row.value.raw, 1)));
      if (shares_) tables[table].insert(id);
    }
  }
  if (shares_) shares_->load(std::move(tables));
}

void InfluxSchema::screen(std::span<BatchItem> items) {
  const std::lock_guard lock{mutex_};
  for (const BatchItem& item : items) {
    for (LineFields field{item}; field.next();) types_.vote(field.id, field.type, item.key_hash);
  }
  for (BatchItem& item : items) {
    screen_types(item);
    const auto refused = shares_ ? shares_->screen(item, types_) : std::nullopt;
    if (!refused || std::exchange(has_logged_share_, true)) continue;
    log(Severity::warning, "sink_share_exceeded",
        {{"sink", sink_},
         {"name", printable_excerpt(*refused)},
         {"to", InfluxShares::overflow_name}});
  }
}

InfluxSchema::Action InfluxSchema::choose_action(const LineFields& field) const {
  const FieldTypes::Verdict verdict = types_.check(field.id, field.type);
  // InfluxDB 3 never changes a column's type. Earlier versions do with the next shard, unless the
  // outvoted device comes first again.
  const bool must_yield = shares_ ? types_.is_stored_otherwise(field.id, field.type)
                                  : types_.is_outvoted(field.id, field.type) &&
                                        !types_.is_stored(field.id, FieldType::custom);
  if (verdict == FieldTypes::Verdict::fits && !must_yield) return Action::keep;
  const Bytes suffix = typed_field_suffix(field.type);
  // After a restart there are no votes, and only the typed field shows that a type is in use.
  const FieldId typed = field_id(field.table, Bytes{field.name} + suffix);
  if (verdict == FieldTypes::Verdict::odd && !types_.is_stored(typed, field.type)) {
    return Action::reject;
  }
  // An earlier attempt can have moved the value.
  return field.name.ends_with(suffix) ? Action::keep : Action::move;
}

void InfluxSchema::screen_types(BatchItem& item) {
  Bytes error;
  move_fields(item, [&](const LineFields& field) {
    const Action action = error.empty() ? choose_action(field) : Action::keep;
    if (action == Action::keep) return false;
    is_stale_ = true;
    if (action == Action::move) {
      log_move(field);
      return true;
    }
    error = "field type conflict: '" + printable_excerpt(field.name) + "' is a " +
            Bytes{field_type_name(field.type)} + " here, but not in other points of '" +
            printable_excerpt(field.measurement) + "'";
    return false;
  });
  if (!error.empty()) item.reject(std::move(error));
}

void InfluxSchema::log_move(const LineFields& field) {
  const bool is_majority = types_.announce_majority(field.id, field.type);
  if (!is_majority && std::exchange(has_logged_move_, true)) return;
  const Bytes name = printable_excerpt(field.name), to = name + typed_field_suffix(field.type);
  if (!is_majority) {
    return log(Severity::warning, "sink_field_moved",
               {{"sink", sink_}, {"field", name}, {"to", to}});
  }
  log(Severity::warning, "sink_field_outvoted",
      {{"sink", sink_},
       {"measurement", printable_excerpt(field.measurement)},
       {"field", name},
       {"to", to},
       {"remedy", "query " + to + ", or choose a new measurement and rewind the sink"}});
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
  is_stale_ = true;
  const auto can_move = [this](const LineFields& field) {
    return field.type == FieldType::number || types_.has_majority(field.id, field.type);
  };
  const auto is_named = [&](const LineFields& field) {
    return (conflict.measurement.empty() || field.measurement == conflict.measurement) &&
           field.name == conflict.field && field_type_name(field.type) == conflict.sent;
  };
  bool is_changed = false;
  for (BatchItem& item : items) {
    bool is_affected = false;
    for (LineFields field{item}; !is_affected && field.next();) {
      is_affected = is_named(field) && can_move(field);
    }
    if (!is_affected) continue;
    is_changed = true;
    // A response names one conflict, and a request for each of the others would slow every batch.
    move_fields(item, [&](const LineFields& field) {
      const bool is_moved =
          can_move(field) && (is_named(field) || types_.is_stored_otherwise(field.id, field.type));
      if (is_moved) log_move(field);
      return is_moved;
    });
  }
  return is_changed;
}

}  // namespace naru::broker
