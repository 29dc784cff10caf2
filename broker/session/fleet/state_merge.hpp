// broker/session/fleet/state_merge.hpp
//
// How a message's values and time enter a state document, for telemetry and for updates.
//
// Pure functions. Any thread.
#pragma once

#include <algorithm>
#include "broker/device/device_state.hpp"
#include "broker/session/hop/hops_to_lane.hpp"

namespace naru::broker {

// Returns true if the time is that of a clock that was reset, to 1970, 1980 or 2000. The report
// would count as late, however new it is.
inline bool is_clock_reset(WallMillis time, const StateSection& reported) {
  constexpr WallMillis year_2010 = 1'262'304'000'000;
  return time != 0 && time < year_2010 &&
         std::ranges::any_of(
             reported.leaves(), [](const StateLeaf& leaf) { return leaf.at >= year_2010; });
}

// `time` is that of the data, or 0 if the message does not say.
inline bool merge_message(DeviceState& state, const StateUpdate& update,
                          const hop::StreamAppend& append, WallMillis time) {
  const storage::MessageView& view = append.message.message->view();
  const WallMillis at = time != 0 ? time : view.stamp.received_at;
  state.reported.note_clock(view.stamp.received_at);
  if (view.sender != append.key || view.stamp.publish == 0) {
    return state.merge(update, at, StateSection::Order::wins_ties);
  }
  return state.merge_own(update, {view.stamp.epoch, view.stamp.publish, at}, time != 0);
}

}  // namespace naru::broker
