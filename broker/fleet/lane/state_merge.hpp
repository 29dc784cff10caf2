// broker/fleet/lane/state_merge.hpp
//
// How a message's values and time enter a state document, for telemetry and for updates.
//
// Pure functions. Any thread.
#pragma once

#include <algorithm>
#include "broker/fleet/alert/device_watch.hpp"
#include "broker/fleet/device/device_state.hpp"
#include "broker/mqtt/age_claim.hpp"
#include "broker/session/hop/state_request.hpp"

namespace naru::broker {

inline constexpr WallMillis year_2010 = 1'262'304'000'000;

// Returns true if the time is that of a clock that was reset, to 1970, 1980 or 2000. The report
// would count as late, however new it is.
inline bool is_clock_reset(WallMillis time, const StateSection& reported) {
  return time != 0 && time < year_2010 &&
         std::ranges::any_of(
             reported.leaves(), [](const StateLeaf& leaf) { return leaf.at >= year_2010; });
}

struct MessagePlace {
  WallMillis at = 0;
  StateSection::Order order = StateSection::Order::wins_ties;
};

// `time` is that of the data, or 0 if the message does not say.
inline MessagePlace place_message(DeviceState& state, const hop::StreamAppend& append,
                                  WallMillis time) {
  const storage::MessageView& view = append.message.message->view();
  DeviceState::Position message{view.stamp.epoch, view.stamp.publish,
                                time != 0 ? time : view.stamp.received_at};
  state.reported.note_clock(view.stamp.received_at);
  if (view.sender != append.key || view.stamp.publish == 0) return {message.at};
  const StateSection::Order order = state.place_own(message, time != 0);
  return {message.at, order};
}

inline SampleNote describe_sample(const hop::StreamAppend& append, WallMillis at,
                                  const Evidence& evidence) {
  const storage::MessageView& view = append.message.message->view();
  const bool is_device_time = evidence.source == TimeSource::device_clock;
  return {{at, view.stamp.epoch, view.stamp.publish},
          view.is_will() ? SampleNote::Kind::will : SampleNote::Kind::report,
          append.repeat != Repeat::none,
          evidence.may_be_repeat,
          is_device_time,
          !is_device_time &&
              mqtt::find_user_property(view.properties, mqtt::undated_property).has_value()};
}

}  // namespace naru::broker
