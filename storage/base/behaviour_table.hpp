// storage/base/behaviour_table.hpp
//
// The differences between releases that cannot be served at once. Code never compares releases. It
// names a Difference, and asks applies().
//
// A change of a default adds an enumerator, a row here and a row in deploy/guide/upgrades.md. A
// corrected wrong result needs no row, and no row may undo a security fix.
//
// Constants. Any thread.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "storage/base/behaviour.hpp"

namespace naru {

// Each comment says what happens where the difference applies.
enum class Difference : std::uint8_t {
  null_value_in_alerts,  // A reported null makes `door = 'open'` false, instead of unknown.
  null_value_in_trips,   // The same in the conditions of a trip.
  null_suspends_for,     // Time with a null condition does not count towards an alert's `for`.
  if_null_removes,       // In a state rule, a null from if() removes the field's old value.
  tag_counts_at_once,    // A tag counts from the time of its change, instead of the next report.
  edit_keeps_alert,      // An open alert outlasts an edit unless the new conditions clear it.
  silent_for_any_trip,   // A trip without `silent` ends after 15 minutes of silence.
  silent_for_speed,      // The same, if the trip's conditions read the speed.
  oneof_clears_members,  // A member of a Protobuf oneof removes the others from the state.
  null_distance,         // A trip without positions has the distance null, instead of 0.
  annotated_tracks,      // A track file has segments and further columns without being asked.
  long_track_files,      // A track file has up to 10,000 points by default, instead of 1,000.
  started_job_accepted,  // A started AWS job is `accepted`, instead of `running`.
  missed_start_aborts,   // A campaign aborts if it misses its start by `expires_s`.
  typed_command_asks,    // `naru` asks a person who has typed a command before it gives up data.
  script_asks,           // It also asks a script that runs on a terminal.
  qos2_window_for_all,   // Not only bridges of MQTT 3.x have at most 20 QoS 2 messages in flight.
  window_follows_acks,   // The bytes in flight to an MQTT 3.x client are limited; see InFlight.
  members_get_whole_window,  // max_inflight_messages also replaces a shared subscription's 64.
  qos0_writes_deferred,      // With `profile pi`, QoS 0 messages reach the disk within 30 seconds.
  free_bytes_count,          // The default disk thresholds also consider the free bytes.
  tls_files_watched,         // A changed certificate, key, CA or CRL is loaded without a reload.
  erasure_needs_all,         // An erasure without a range is refused unless it has all=true.
  drain_counts_drained,  // A drain is not safe while a majority needs it or another drained node.
  left_out_only_ways,    // With an odometer, a list of trips has `left_out` only for an uncounted
                         // way.
};

struct DifferenceRow {
  Difference difference;
  Behaviour first, last;  // It applies in these two, and in those between them.
};

// In the order of Difference. What a released behaviour does never changes.
inline constexpr auto behaviour_table = [] {
  using enum Behaviour;
  return std::to_array<DifferenceRow>({
      {Difference::null_value_in_alerts, release_0_4, release_0_4},
      {Difference::null_value_in_trips, release_0_4, newest_behaviour},
      {Difference::null_suspends_for, release_0_4, newest_behaviour},
      {Difference::if_null_removes, release_0_4, newest_behaviour},
      {Difference::tag_counts_at_once, release_0_4, newest_behaviour},
      {Difference::edit_keeps_alert, release_0_4, newest_behaviour},
      {Difference::silent_for_any_trip, release_0_4, release_0_4},
      {Difference::silent_for_speed, release_0_4, newest_behaviour},
      {Difference::oneof_clears_members, release_0_4, release_0_4},
      {Difference::null_distance, release_0_4, release_0_4},
      {Difference::annotated_tracks, release_0_4, release_0_4},
      {Difference::long_track_files, release_0_4, newest_behaviour},
      {Difference::started_job_accepted, release_0_4, release_0_4},
      {Difference::missed_start_aborts, release_0_4, newest_behaviour},
      {Difference::typed_command_asks, release_0_4, newest_behaviour},
      {Difference::script_asks, release_0_4, release_0_4},
      {Difference::qos2_window_for_all, release_0_5, newest_behaviour},
      {Difference::window_follows_acks, release_0_5, newest_behaviour},
      {Difference::members_get_whole_window, release_0_5, newest_behaviour},
      {Difference::qos0_writes_deferred, release_0_5, newest_behaviour},
      {Difference::free_bytes_count, release_0_5, newest_behaviour},
      {Difference::tls_files_watched, release_0_5, newest_behaviour},
      {Difference::erasure_needs_all, release_0_5, newest_behaviour},
      {Difference::drain_counts_drained, release_0_5, newest_behaviour},
      {Difference::left_out_only_ways, release_0_5, newest_behaviour},
  });
}();

static_assert(
    [] {
      std::size_t index = 0;
      return std::ranges::all_of(behaviour_table, [&index](const DifferenceRow& row) {
        return static_cast<std::size_t>(row.difference) == index++;
      });
    }(),
    "behaviour_table must have the order of Difference");

constexpr bool applies(Behaviour behaviour, Difference difference) {
  const DifferenceRow& row = behaviour_table.at(static_cast<std::size_t>(difference));
  return row.first <= behaviour && behaviour <= row.last;
}

}  // namespace naru
