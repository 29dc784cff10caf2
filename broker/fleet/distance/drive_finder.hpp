// broker/fleet/distance/drive_finder.hpp
//
// DriveFinder runs one trip definition over samples that are in order, and collects the trips of a
// range of time. Earlier samples only say where the device stands. Later ones only complete a stop.
//
// No IO. One thread at a time. It borrows the query. The caller bounds the number of drives.
#pragma once

#include "broker/fleet/alert/definition_step.hpp"
#include "broker/fleet/alert/open_trip.hpp"
#include "broker/fleet/alert/tag_history.hpp"
#include "broker/fleet/device/device_state.hpp"
#include "broker/fleet/distance/distance_query.hpp"
#include "broker/fleet/history/sample_reader.hpp"

namespace naru::broker {

class DriveFinder {
 public:
  explicit DriveFinder(const DistanceQuery& query);

  // Returns the speed, the fix and the odometer as the definition reads them after this sample.
  // REQUIRES: the times do not fall.
  TripSample add(const TimedSample& sample);
  // Returns true while a trip is open and its `end` does not hold.
  bool is_driving();
  std::size_t size() const { return drives_.size(); }
  // Call once, after the last sample. Returns the JSON of the trips.
  std::vector<Bytes> finish();

 private:
  enum class Phase : std::uint8_t { before, within, after };

  // Runs the changes of tags up to this time, and the start of the range.
  void advance_to(WallMillis at);
  void run_tag_changes(WallMillis until);
  void pause_until(WallMillis at);
  void end_open_trip(std::optional<WallMillis> stopped_at = {});
  void take_drives();
  bool is_stopping() { return watch_.find_pending(query_.trip().id) != nullptr; }
  WatchContext context() const;

  const DistanceQuery& query_;
  TagHistory tag_history_;
  std::size_t next_change_ = 0;  // In tag_history_.periods.
  Phase phase_ = Phase::before;
  WallMillis last_at_ = 0;
  DeviceState state_;
  StateUpdate update_;
  StateReading reading_;
  DeviceWatch watch_;
  std::vector<Bytes> drives_;
};

}  // namespace naru::broker
