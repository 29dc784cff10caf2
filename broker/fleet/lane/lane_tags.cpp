// broker/fleet/lane/lane_tags.cpp
#include "broker/fleet/lane/lane_tags.hpp"

#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/session/leader/lane_shard.hpp"
#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// Appends the new row of each device to `encoded`.
TagVerdict decide_tags(LaneShard& lanes, LaneState& lane, const LanePresence& presence,
                       const TagBatch& batch, std::vector<Bytes>& encoded) {
  const DeviceRows& rows = lanes.parts().rows;
  const std::size_t used = rows.count(lane, DeviceRowKind::tags) + batch.reserved;
  TagVerdict verdict;
  for (const TagChange& change : batch.changes) {
    const std::size_t place = encoded.size();
    if (!presence.is_device(change.device))
      return {400, "this client id belongs to the broker, and is not a device", place};
    const Bytes* const row = rows.latest(lane, {DeviceRowKind::tags, change.device});
    const DeviceTags before = decode_tags(row);
    auto after = apply_tag_change(before, change);
    if (!after) return {413, after.error().text, place};
    if (row == nullptr && !after->tags.empty()) {
      ++verdict.added;
      if (used + verdict.added > lanes.context().settings.fleet.devices_per_lane)
        return {507,
                "max_devices " + std::to_string(lanes.context().settings.fleet.max_devices) +
                    " is reached; raise it, or remove the tags of other devices",
                place};
    }
    if (*after != before) ++verdict.changed;
    if (!presence.describe(lane, change.device)) ++verdict.unknown;
    encoded.push_back(after->tags.empty() ? Bytes{} : storage::encode_row(*after));
    verdict.last = std::move(*after);
  }
  return verdict;
}

}  // namespace

TagVerdict change_lane_tags(LaneShard& lanes, LaneFleet& fleet, const TagBatch& batch,
                            std::uint64_t request) {
  const Bytes& first = batch.changes.front().device;
  if (!lanes.decides(first, request)) return {};
  LaneContext& context = lanes.context();
  LaneState& lane = context.led(cluster::lane_of(first));
  std::vector<Bytes> encoded;
  TagVerdict verdict = decide_tags(lanes, lane, fleet.presence(), batch, encoded);
  const bool can_store = context.room.sessions;
  if (!can_store || verdict.status != 200 || batch.is_dry_run) {
    context.output.answered.push_back({request, !can_store});
    return verdict;
  }
  NARU_INVARIANT(encoded.size() == batch.changes.size());  // All changes or none.
  context.notify(&DeviceEvents::flush);
  UnitDraft unit{context.units};
  // An unchanged row is written too, because the write that it equals may still fail.
  for (std::size_t i = 0; i < encoded.size(); ++i) {
    DeviceRows& rows = lanes.parts().rows;
    const DeviceRowName name{DeviceRowKind::tags, batch.changes[i].device};
    const DeviceTags before = decode_tags(rows.latest(lane, name));
    rows.put(lane, name, std::move(encoded[i]), unit);
    if (before != decode_tags(rows.latest(lane, name)))
      fleet.alerts().on_tags_changed(lane, name.id, before, unit);
  }
  unit.request(request);
  unit.submit(true);
  return verdict;
}

}  // namespace naru::broker
