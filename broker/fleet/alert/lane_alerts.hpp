// broker/fleet/alert/lane_alerts.hpp
//
// LaneAlerts runs the alerts and trips of the lanes that this shard leads. A change of state, the
// rows that it changes, their stream records and the outboxes of their MQTT events are one unit.
// So a new leader has either all of them or none, and produces each event once.
//
// Timers are rebuilt from the rows when a lane begins and when the definitions change.
//
// No IO. Used on one shard. Owned by LaneFleet. It keeps one entry for each device with a state.
#pragma once

#include <set>

#include "broker/fleet/alert/device_watch.hpp"
#include "broker/fleet/alert/state_reading.hpp"
#include "broker/fleet/device/device_state.hpp"
#include "broker/session/leader/device_rows.hpp"

namespace naru::broker {

class LaneOutboxes;
class LaneStreams;
class Publisher;
struct WatchContext;

class LaneAlerts {
 public:
  LaneAlerts(LaneContext& context, DeviceRows& rows, LaneStreams& streams, LaneOutboxes& outboxes,
             Publisher& publisher)
      : context_(context),
        rows_(rows),
        streams_(streams),
        outboxes_(outboxes),
        publisher_(publisher) {}

  bool is_enabled() const {
    return context_.settings.fleet.alerts && context_.settings.cluster.supports(Feature::alerts);
  }

  // A change of a decoded state loads the watch, observes each sample, and stores the watch.
  DeviceWatch load(const LaneState& lane, BytesView device) const;
  void observe(const LaneState& lane, BytesView device, const DeviceState& state,
               const SampleNote& sample, DeviceWatch& watch);
  void store(LaneState& lane, BytesView device, DeviceWatch watch, UnitDraft& unit);
  // Does all three for an ordinary report. REQUIRES: DeviceRows::latest() has its change.
  void on_logged_report(LaneState& lane, BytesView device, const SampleNote& sample,
                        UnitDraft& unit);
  void on_state_deleted(LaneState& lane, BytesView device, UnitDraft& unit);
  // Clears the open alerts. The caller deletes the rows in the same unit.
  void on_device_erased(LaneState& lane, BytesView device, UnitDraft& unit);
  void on_row_settled(LaneState& lane, DeviceRowName name, bool has_failed);
  void begin(const LaneState& lane) { lanes_[lane.lane()] = {}; }
  // Call every 50 ms. REQUIRES: no loaded watch is waiting to be stored.
  void tick();

  // Returns the committed ones, sorted by name.
  static std::vector<OpenAlert> open_alerts(const LaneState& lane, BytesView device);
  // Returns false if the alert is not open. Always completes `request`. The first acknowledgement
  // is kept. REQUIRES: this shard leads the device's lane.
  bool acknowledge(BytesView device, BytesView alert, BytesView by, std::uint64_t request);
  struct Erased {
    std::size_t alerts = 0, trips = 0;
  };
  // Drops the trips in progress that overlap these times, and the values and positions that were
  // measured between them. Counts the open alerts and trips that it has changed.
  Erased erase_between(LaneState& lane, BytesView device, WallMillis from, WallMillis to,
                       UnitDraft& unit);

 private:
  struct Device {
    std::vector<WatchTimer> timers;
    // Its entry in Lane::wakes. A report that only postpones a timer leaves it as it is.
    UptimeMillis wake = never_wakes;
    FixHint fix;
  };
  struct Lane {
    TextMap<Device> devices;
    std::set<std::pair<UptimeMillis, Bytes>> wakes;
    // The confirmed definitions for which all devices were woken; nothing before the first time.
    std::optional<std::shared_ptr<const AlertSet>> scanned_for;
  };

  const AlertSet& definitions() const;
  WatchContext context_of(const LaneState& lane, BytesView device) const;
  Device& remember(LaneId lane, BytesView device);
  void forget(LaneId lane, BytesView device);
  void wake_by(LaneId lane, BytesView id, Device& device, UptimeMillis time);
  void wake_all(const LaneState& lane);
  void wake(LaneState& lane, BytesView device);
  // `sender` becomes the record's key.
  void emit(LaneState& lane, const AlertEvent& event, BytesView sender, UnitDraft& unit);

  LaneContext& context_;
  DeviceRows& rows_;
  LaneStreams& streams_;
  LaneOutboxes& outboxes_;
  Publisher& publisher_;
  LaneLocal<Lane> lanes_{context_.leading};
  StateReading reading_;
  UptimeMillis uptime_ = 0;
  StoreMillis ticked_at_ = 0;
  LaneId next_lane_ = 0;  // Where the next tick begins, if the last one used up its budget.
};

}  // namespace naru::broker
