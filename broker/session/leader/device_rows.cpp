// broker/session/leader/device_rows.cpp
//
// A row's consumer name is a zero byte, its kind and its id. The zero byte hides it from the routes
// that list and delete consumers.
#include "broker/session/leader/device_rows.hpp"

#include <utility>

#include "broker/connector/sink_feed.hpp"

namespace naru::broker {
namespace {

Bytes consumer_of_row(DeviceRows::Name name) {
  return Bytes{sink_consumer_mark, static_cast<char>(name.kind)}.append(name.id);
}

std::optional<DeviceRows::Name> row_of_consumer(BytesView consumer) {
  if (consumer.size() < 2 || consumer[0] != sink_consumer_mark) return std::nullopt;
  return DeviceRows::Name{static_cast<DeviceRows::Kind>(consumer[1]), consumer.substr(2)};
}

bool is_in_device_table(DeviceRows::Kind kind) {
  return kind == DeviceRows::Kind::unfit_values || kind == DeviceRows::Kind::waiting_guard ||
         kind == DeviceRows::Kind::hold;
}

const Bytes* find_committed(const LaneState& lane, DeviceRows::Kind kind, BytesView consumer) {
  if (!is_in_device_table(kind)) return lane.consumer(DeviceRows::stream, consumer);
  const auto found = lane.device_table().find(consumer.substr(1));
  return found == lane.device_table().end() ? nullptr : &found->second;
}

}  // namespace

std::optional<DeviceRows::Name> DeviceRows::name_of_key(BytesView key) {
  if (key.size() <= stream.size() || !key.starts_with(stream) || key[stream.size()] != '\0') {
    return std::nullopt;
  }
  return row_of_consumer(key.substr(stream.size() + 1));
}

const Bytes* DeviceRows::committed(const LaneState& lane, Name name) {
  return find_committed(lane, name.kind, consumer_of_row(name));
}

const Bytes* DeviceRows::latest(const LaneState& lane, Name name) const {
  const Bytes consumer = consumer_of_row(name);
  const auto found = pending_.empty() ? pending_.end() : pending_.find(consumer);
  if (found == pending_.end()) return find_committed(lane, name.kind, consumer);
  return found->second.value.empty() ? nullptr : &found->second.value;
}

void DeviceRows::add(Counts& counts, Kind kind, bool is_added) {
  if (kind != Kind::presence && kind != Kind::state && kind != Kind::shadows) return;
  std::size_t& count = counts.of(kind);
  if (is_added) {
    ++count;
  } else if (count != 0) {
    --count;
  }
}

void DeviceRows::put(LaneState& lane, Name name, Bytes value, UnitDraft& unit) {
  Bytes consumer = consumer_of_row(name);
  Pending& pending = pending_[consumer];
  if (std::optional<Counts>& counts = counts_[lane.lane()]) {
    const bool is_absent = pending.writes != 0
                               ? pending.value.empty()
                               : find_committed(lane, name.kind, consumer) == nullptr;
    if (is_absent != value.empty()) add(*counts, name.kind, is_absent);
  }
  pending.lane = lane.lane();
  pending.value = value;
  ++pending.writes;
  if (is_in_device_table(name.kind)) {
    unit.add(lane, storage::DevicePut{static_cast<std::uint8_t>(name.kind), Bytes{name.id},
                                      std::move(value)});
  } else {
    unit.add(lane, storage::ConsumerPut{Bytes{stream}, std::move(consumer), std::move(value)});
  }
}

std::size_t DeviceRows::count(const LaneState& lane, Kind kind) {
  std::optional<Counts>& counts = counts_[lane.lane()];
  if (!counts) {
    Counts found;
    each(lane, [&](Name name, const Bytes& /*value*/) { add(found, name.kind, true); });
    counts = found;
  }
  return counts->of(kind);
}

std::optional<DeviceRows::Name> DeviceRows::settle(LaneId lane, const storage::ConsumerPut& record,
                                                   bool has_failed) {
  if (record.stream != stream) return std::nullopt;
  end_write(record.consumer);
  if (has_failed) counts_[lane].reset();
  return row_of_consumer(record.consumer);
}

void DeviceRows::settle(const storage::DevicePut& record) {
  end_write(consumer_of_row({static_cast<Kind>(record.kind), record.id}));
}

void DeviceRows::end_write(const Bytes& consumer) {
  const auto found = pending_.find(consumer);
  if (found != pending_.end() && --found->second.writes == 0) pending_.erase(found);
}

void DeviceRows::forget(LaneId lane) {
  erase_if(pending_, [lane](const auto& each) { return each.second.lane == lane; });
  counts_[lane].reset();
}

}  // namespace naru::broker
