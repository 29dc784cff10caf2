// broker/fleet/alert/alert_trial.hpp
//
// AlertTrial replays stored reports, and collects the events that a lane would have produced.
// Every device starts with an empty state. Timers run on the times of arrival, so a trial takes the
// broker's downtime for silence.
//
// No IO. Used on one thread at a time. The caller bounds the number of reports, and stops when it
// has enough events.
#pragma once

#include <map>
#include <set>

#include "broker/fleet/alert/backlog_step.hpp"
#include "broker/fleet/device/report.hpp"

namespace naru::broker {

class AlertTrial {
 public:
  // `zones` may be null.
  AlertTrial(std::shared_ptr<const AlertSet> set, std::shared_ptr<const ZoneSet> zones)
      : set_(std::move(set)), zones_(std::move(zones)) {}

  // REQUIRES: the reports of one device come in their order of arrival.
  void add(BytesView device, const Report& report, WallMillis received_at,
           const Bytes* tags_row = nullptr);
  // Runs the timers of all devices up to this time.
  void finish(WallMillis until);
  // The events of each device are in order.
  const std::vector<AlertEvent>& events() const { return events_; }
  // Returns null for an unknown device.
  const TimelineRow* timeline(BytesView device) const;
  // The places in AlertSet::inputs() of the fields that any device has had.
  const std::set<std::size_t>& found_inputs() const { return found_inputs_; }

 private:
  struct Device {
    DeviceState state;
    DeviceWatch watch;
    Backlog backlog;
    Bytes tags_row;
  };

  WatchContext context_of(BytesView id, const Device& device, WallMillis now) const;
  void read(const Device& device, WallMillis now);
  void run_timers(BytesView id, Device& device, WallMillis until);

  std::shared_ptr<const AlertSet> set_;
  std::shared_ptr<const ZoneSet> zones_;
  std::map<Bytes, Device, std::less<>> devices_;
  StateReading reading_;
  std::vector<AlertEvent> events_;
  std::set<std::size_t> found_inputs_;
};

}  // namespace naru::broker
