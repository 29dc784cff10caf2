// broker/sink/series/shared_series.cpp
#include "broker/sink/series/shared_series.hpp"

#include <algorithm>

#include "broker/sink/field_types.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

void SharedSeries::separate(SeriesPoint& point, const Bytes& key, std::uint64_t time) {
  constexpr BytesView added_tag = "naru_key";
  if (key.empty()) return;
  std::uint64_t series = field_id(0, point.name);
  for (const auto& [name, value] : point.tags) {
    if (value == key || name == added_tag) return;
    series = field_id(field_id(series, name), value);
  }
  if (!shared_.contains(series)) {
    if (!collides(point, field_id(series, std::to_string(time)), std::hash<Bytes>{}(key))) return;
    if (shared_.empty()) {
      log(Severity::warning, "sink_series_shared",
          {{"sink", sink_},
           {"series", point.name},
           {"why", "several keys write the same tags and time; add a tag that names the device"}});
    }
    if (shared_.size() < values_max) shared_.insert(series);
  }
  point.tags.emplace_back(added_tag, key);
  std::ranges::sort(point.tags);
}

bool SharedSeries::collides(const SeriesPoint& point, std::uint64_t point_hash,
                            std::size_t key_hash) {
  if (recent_.size() + point.fields.size() > values_max) {
    older_.swap(recent_);
    recent_.clear();
  }
  for (const auto& [name, value] : point.fields) {
    const std::uint64_t id = field_id(point_hash, name);
    const Written own{key_hash, std::hash<BytesView>{}(value.raw)};
    const auto old = older_.find(id);
    Written& last = recent_.try_emplace(id, old == older_.end() ? own : old->second).first->second;
    if (last.key_hash != own.key_hash && last.value_hash != own.value_hash) return true;
    last = own;
  }
  return false;
}

}  // namespace naru::broker
