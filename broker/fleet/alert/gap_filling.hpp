// broker/fleet/alert/gap_filling.hpp
//
// GapFilling runs late samples through the watch that a Gap has kept, and reconciles the result
// with the live watch, which has seen only the two samples around the gap.
//
//   - The changes of an alert are reported in pairs, a raise with its clear or the reverse. So the
//     present state of the alert stays as it is. A change that the live watch has reported at the
//     end of the gap is not reported again. If the alert's condition has been null since the gap,
//     the last late change stands.
//   - A trip that lies within the gap is recorded as a late one.
//   - A live trip that spans the gap, or that has begun at its end, has counted the straight way
//     across it. That is replaced by the way that the late samples show.
//
// No IO. Lives for one call, and borrows all that it is given.
#pragma once

#include "broker/fleet/alert/backlog_step.hpp"
#include "broker/fleet/alert/definition_step.hpp"
#include "broker/fleet/device/device_state.hpp"

namespace naru::broker {

// Returns the time of the last signal in the sample after the gap.
WallMillis last_signal_at(const Gap& gap);
// Returns the latest start of a live `for` that continues an episode from within the gap.
WallMillis episode_resumes_by(const Gap& gap, BytesView alert);

// Call when the live watch has seen a sample, with its reading. Notes in each gap the alerts whose
// condition has been null since its end, and the trips that have crossed it.
void follow_gaps(const WatchContext& context, const StateReading& reading, DeviceWatch& live,
                 Backlog& backlog);
// Call when `filled` has run. Gives later gaps the alerts that it has decided, and keeps earlier
// gaps from deciding them.
void share_decided_alerts(const AlertSet& set, const DeviceWatch& live, const Gap& filled,
                          std::vector<Gap>& gaps);

class GapFilling {
 public:
  // How far the late run has followed the device for one trip.
  struct Progress {
    Bytes name;
    WallMillis measured_until = 0;
    bool has_arrived = false;  // Set if it has reached the place that the live watch knows.
  };
  struct Outcome {
    Coverage coverage;
    std::vector<Progress> trips;
  };

  // It overwrites `reading`, and adds the late events to the live watch.
  GapFilling(const WatchContext& context, StateReading& reading, DeviceWatch& live, Gap& gap);

  // Returns false if the sample cannot count for all of the gap's definitions.
  // REQUIRES: the samples are in the gap, and come in the order of their times.
  bool add(const LateSample& sample);
  // Call once, after the samples. Closes the gap, by setting `reached` to `to`, if no further
  // sample fits into it or `is_final` is set.
  Outcome finish(bool is_final);

 private:
  // The late run, at one time.
  struct Run {
    DeviceState state;
    DeviceWatch watch;
  };

  void step(Run& run, const StateLeaves& values, WallMillis at);
  void take_events();
  void pair_alert_event(AlertEvent event);
  void close_alerts();
  // Makes the change in the live watch. Returns false if a newer result has decided the alert.
  bool adopt(const AlertEvent& change);
  // Returns true if the live watch is in the `for` of the same stretch, and will raise the alert.
  bool join_pending(const AlertEvent& raised);
  // Returns the live trip that this entry of Gap::joined stands for, or null if that has ended.
  OpenTrip* find_live(const OpenTrip& joined);
  OpenTrip* find_joined(BytesView name);
  // Puts the late run's trip in the place of what the live trip had counted up to the gap's end.
  // Returns false if there is no live trip for it.
  bool join(const OpenTrip& late, DeviceWatch& late_watch);
  // Call when the late run has ended the trip that the live one continues.
  void split(OpenTrip& joined);
  void end_lasted_stops();
  void close_trips();
  // Moves the start of the trip after the gap to where the late run has left the device.
  // `is_complete` is set if the samples have reached the end of the gap.
  std::vector<Progress> move_parking(DeviceWatch& late_watch, bool is_complete);

  WatchContext context_;
  StateReading& reading_;
  DeviceWatch& live_;
  Gap& gap_;
  Run run_;
  bool is_whole_ = true;  // Cleared if a definition can no longer take the samples.
};

}  // namespace naru::broker
