// broker/fleet/lane/erased_ranges.cpp
#include "broker/fleet/lane/erased_ranges.hpp"

#include <algorithm>
#include <ranges>

#include "broker/fleet/alert/watch_rows.hpp"
#include "broker/fleet/lane/state_merge.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

bool has_only_erased_ranges(const DeviceTable& table, BytesView device) {
  const DeviceSlot* const slot = table.find_slot(device);
  return slot != nullptr && slot->presence.empty() && slot->state.empty() && !slot->client &&
         !slot->pending && slot->other_rows == 1 && !committed_erased_times(table, device).empty();
}

// The last span of a full list can stand for many ranges, and for the time between them.
std::span<const MeasurementTimes::Span> exact_erased_ranges(const MeasurementTimes& erased) {
  return std::span{erased.spans()}.first(
      std::min(erased.spans().size(), MeasurementTimes::spans_max - 1));
}

void add_erased_range(MeasurementTimes& erased, MeasurementTimes::Span range) {
  auto spans = std::ranges::to<ErasedSpans>(exact_erased_ranges(erased));
  const auto includes = [&](const MeasurementTimes::Span& each) {
    return each.from <= range.from && range.to <= each.to;
  };
  if (std::ranges::any_of(spans, includes)) return;
  spans.push_back(range);
  if (spans.size() == MeasurementTimes::spans_max) {
    const auto oldest = std::ranges::min_element(spans, {}, &MeasurementTimes::Span::to);
    std::rotate(oldest, oldest + 1, spans.end());
  }
  if (erased.spans().size() == MeasurementTimes::spans_max) spans.push_back(erased.spans().back());
  erased = {};
  for (const MeasurementTimes::Span& each : spans) erased.add(each);
}

ErasedRanges::Devices& ErasedRanges::devices_of(const LaneState& lane) {
  std::optional<Devices>& devices = devices_[lane.lane()];
  if (devices) return *devices;
  devices.emplace();
  for (const auto& [id, row] : lane.devices().rows_of(DeviceRowKind::timeline)) {
    if (!committed_erased_times(lane.devices(), id).empty()) devices->insert(id);
  }
  return *devices;
}

// No device buffers its reports for longer than a year; see plausible_time().
void ErasedRanges::forget_old(LaneState& lane, UnitDraft& unit) {
  constexpr WallMillis year = WallMillis{366} * 86'400'000;
  const auto is_old = [this](const MeasurementTimes::Span& each) {
    return each.to + year < context_.wall;
  };
  for (const Bytes& device : devices_of(lane)) {
    if (has_only_erased_ranges(lane.devices(), device) &&
        std::ranges::all_of(committed_erased_times(lane.devices(), device).spans(), is_old))
      rows_.put(lane, {DeviceRowKind::timeline, device}, {}, unit);
  }
}

void ErasedRanges::add(LaneState& lane, BytesView device, MeasurementTimes::Span range,
                       UnitDraft& unit) {
  if (range.from > context_.wall) return;
  forget_old(lane, unit);
  TimelineRow timeline = WatchRows{rows_, lane, device}.load_timeline();
  add_erased_range(timeline.erased, {range.from, std::min(range.to, context_.wall)});
  rows_.put(lane, {DeviceRowKind::timeline, device}, storage::encode_row(timeline), unit);
  devices_of(lane).emplace(device);
}

// A range that ends in the future shows that the broker's clock has been wrong, and a time before
// 2010 that the device's is. Either would make live reports look erased.
ErasedSpans ErasedRanges::of(LaneState& lane, BytesView device) {
  if (!devices_of(lane).contains(device)) return {};
  const TimelineRow timeline = WatchRows{rows_, lane, device}.load_timeline();
  ErasedSpans spans;
  for (const auto& [from, to] : exact_erased_ranges(timeline.erased)) {
    if (to >= year_2010 && to <= context_.wall) spans.push_back({std::max(from, year_2010), to});
  }
  return spans;
}

}  // namespace naru::broker
