// broker/session/leader/stream_position.hpp
//
// How a lane's leader numbers a new stream record.
//
// No IO. Used on the lane's shard.
#pragma once

#include "broker/session/leader/lane_context.hpp"
#include "broker/session/leader/lane_units.hpp"
#include "broker/session/state/lane_state.hpp"

namespace naru::broker {

// Returns the offset and sequence of a record that the caller adds to `unit` next. If the stream is
// still below the lane's floor, the unit first gets the gap.
inline StreamLane::Place reserve_position(const LaneContext& context, LaneState& lane,
                                          BytesView name, BytesView key, UnitDraft& unit) {
  StreamLane& stream = lane.stream(name);
  if (const auto gaps = stream.reserve_gap(lane.offset_floor())) {
    unit.add(lane, storage::ConsumerPut{Bytes{name}, Bytes{gaps_consumer}, gaps->text()});
  }
  const StreamLane::Place place = stream.reserve(key, lane.offset_floor());
  if (const auto until = stream.reserve_date(context.store_now))
    unit.add(lane, storage::StreamDated{Bytes{name}, place.offset, *until});
  return place;
}

}  // namespace naru::broker
