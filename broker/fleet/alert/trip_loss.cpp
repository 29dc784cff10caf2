// broker/fleet/alert/trip_loss.cpp
#include "broker/fleet/alert/trip_loss.hpp"

#include "broker/fleet/alert/backlog_rows.hpp"
#include "broker/rules/stream_note.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// No consumer or sink can have this name.
constexpr BytesView deferred_loss_consumer{"\0\0deferred", 10};

// It holds only while `floor` is the lane's offset floor, so any other loss outdates it.
struct DeferredLossRow {
  std::uint64_t floor = 0, full_floor = 0;

  template <class Archive>
  void fields(Archive& a) {
    a(floor, full_floor);
  }
};

Bytes deferral_mark_id(BytesView device) {
  return Bytes{device}.append(1, '\0').append("deferred");
}

}  // namespace

bool has_deferral_mark(const DeviceRows& rows, const LaneState& lane, BytesView device) {
  return rows.latest(lane, {DeviceRowKind::timeline, deferral_mark_id(device)}) != nullptr;
}

void set_deferral_mark(DeviceRows& rows, LaneState& lane, BytesView device, bool is_marked,
                       UnitDraft& unit) {
  if (has_deferral_mark(rows, lane, device) == is_marked) return;
  rows.put(lane, {DeviceRowKind::timeline, deferral_mark_id(device)},
           is_marked ? storage::encode_row(TimelineRow{}) : Bytes{}, unit);
}

std::uint64_t floor_of_full_loss(const LaneState& lane) {
  const Bytes* const stored = lane.consumer(dead_letter_stream, deferred_loss_consumer);
  DeferredLossRow row;
  const bool holds =
      stored != nullptr && storage::decode_row(*stored, row) && row.floor == lane.offset_floor();
  return holds ? row.full_floor : lane.offset_floor();
}

void note_deferred_loss(LaneState& lane, std::uint64_t full_floor, storage::Batch& first_rows) {
  const Bytes row = storage::encode_row(DeferredLossRow{lane.offset_floor(), full_floor});
  first_rows.put(storage::Family::stream,
                 storage::consumer_key(lane.lane(), dead_letter_stream, deferred_loss_consumer),
                 row);
  lane.load_consumer(dead_letter_stream, deferred_loss_consumer, row);
}

std::optional<WallMillis> time_of_trip_loss(const DeviceRows& rows, const LaneState& lane,
                                            BytesView device, WallMillis now) {
  const std::optional<WallMillis> last = lane.loss(now);
  if (!last || has_deferral_mark(rows, lane, device)) return last;
  const std::uint64_t floor = floor_of_full_loss(lane);
  return floor != 0 ? std::optional{time_of_offset(floor)} : std::nullopt;
}

}  // namespace naru::broker
