// broker/sink/series/influx_shares.cpp
#include "broker/sink/series/influx_shares.hpp"

#include "broker/sink/series/line_fields.hpp"

namespace naru::broker {
namespace {

void append_with_backslashes(Bytes& out, BytesView text, BytesView escaped) {
  for (const char c : text) {
    if (escaped.find(c) != BytesView::npos) out.push_back('\\');
    out.push_back(c);
  }
}

// Replaces the fields that are not in `kept` by one that holds their line protocol.
void fold_fields(BatchItem& item, const InfluxShares::Columns& kept) {
  LineFields field{item};
  Bytes line = item.data.substr(0, field.end() + 1), folded;
  while (field.next()) (kept.contains(field.id) ? line : folded).append(field.text) += ',';
  folded.pop_back();
  append_with_backslashes(line.append(InfluxShares::overflow_name) += "=\"", folded, "\"\\");
  item.data.replace(0, field.end(), line += '"');
}

// The measurement becomes a tag, so that points of the same time stay apart.
void move_to_overflow_table(BatchItem& item) {
  fold_fields(item, {});
  const LineFields line{item};
  Bytes start{InfluxShares::overflow_name};
  append_with_backslashes(start += ",naru_measurement=", line.measurement, ",= ");
  item.data.replace(0, line.measurement_end, start);
}

}  // namespace

void InfluxShares::load(Tables stored) {
  constexpr int misses_max = 3;  // A load can overtake a write.
  stored_ = std::move(stored);
  has_new_names_ = false;
  table_shares_.on_load([this](FieldId table) { return stored_.contains(table); }, misses_max);
  boost::unordered::erase_if(column_shares_, [this](const auto& entry) {
    return !stored_.contains(entry.first) && !table_shares_.is_claimed(entry.first);
  });
  for (auto& [id, shares] : column_shares_) {
    const auto table = stored_.find(id);
    if (table == stored_.end()) continue;
    shares.on_load([&](FieldId column) { return table->second.contains(column); }, misses_max);
  }
}

std::optional<Bytes> InfluxShares::screen(BatchItem& item, const FieldTypes& types) {
  if (item.fate != BatchItem::Fate::pending) return std::nullopt;
  const LineFields line{item};
  if (const auto table = stored_.find(line.table); table != stored_.end()) {
    return screen_columns(item, table->second, types);
  }
  has_new_names_ = true;
  if (table_shares_.claim(line.table, item.key_hash, {stored_.size(), tables_max},
                          line.measurement == overflow_name)) {
    return table_shares_.is_claimed(line.table) ? screen_columns(item, {}, types) : std::nullopt;
  }
  Bytes measurement{line.measurement};
  move_to_overflow_table(item);
  return measurement;
}

std::optional<Bytes> InfluxShares::screen_columns(BatchItem& item, const Columns& stored,
                                                  const FieldTypes& types) {
  std::optional<Bytes> first_refused;
  for (LineFields field{item}; field.next();) {
    if (stored.contains(field.id) || field.name == overflow_name) continue;
    has_new_names_ = true;
    const bool is_admitted = column_shares_[field.table].claim(
        field.id, item.key_hash, {stored.size(), columns_max}, types.is_shared(field.id));
    if (!is_admitted && !first_refused) first_refused = field.name;
  }
  if (!first_refused) return std::nullopt;
  Columns kept;
  for (LineFields field{item}; field.next();) {
    if (field.name == overflow_name) continue;  // From an earlier attempt. It must not repeat.
    if (stored.contains(field.id) || column_shares_[field.table].is_claimed(field.id)) {
      kept.insert(field.id);
    }
  }
  fold_fields(item, kept);
  return first_refused;
}

}  // namespace naru::broker
