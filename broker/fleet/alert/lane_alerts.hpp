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

#include "broker/fleet/alert/watch_rows.hpp"

namespace naru::broker {

class LaneOutboxes;
class LaneStreams;
class Publisher;

// A device's alerts and trips between their loading and their storing.
struct WatchDraft {
  DeviceWatch watch;
  std::optional<Backlog> backlog{};  // Loaded when a sample needs it.
};

class LaneAlerts {
 public:
  LaneAlerts(LaneContext& context, DeviceRows& rows, LaneStreams& streams, LaneOutboxes& outboxes,
             Publisher& publisher)
      : context_(context),
        rows_(rows),
        streams_(streams),
        outboxes_(outboxes),
        publisher_(publisher) {}

  bool is_enabled() const { return context_.settings.fleet.alerts != nullptr; }

  // A change of a decoded state loads the watch, observes each sample, and stores the watch. A
  // sample of telemetry is also prepared before it is merged, which completes its note.
  WatchDraft load(LaneState& lane, BytesView device) const;
  void prepare(LaneState& lane, BytesView device, const DeviceState& state,
               const StateLeaves& values, SampleNote& sample, WatchDraft& draft);
  void observe(const LaneState& lane, BytesView device, const DeviceState& state,
               const SampleNote& sample, WatchDraft& draft);
  void store(LaneState& lane, BytesView device, WatchDraft draft, UnitDraft& unit);
  // Returns false if a report that replaces these values must be prepared.
  bool is_ordinary(LaneState& lane, BytesView device, const SampleNote& sample,
                   const ReplacedValues& replaced) const;
  // Does it all for an ordinary report. REQUIRES: DeviceRows::latest() has its change.
  void on_logged_report(LaneState& lane, BytesView device, const SampleNote& sample,
                        UnitDraft& unit);
  // Call before a report whose write can be deferred; see trip_loss.hpp.
  void on_deferrable_report(LaneState& lane, BytesView device);
  // REQUIRES: DeviceRows::latest() has the new tags.
  void on_tags_changed(LaneState& lane, BytesView device, const DeviceTags& before,
                       UnitDraft& unit);
  void on_state_deleted(LaneState& lane, BytesView device, UnitDraft& unit);
  // Clears the open alerts. The caller deletes the rows in the same unit.
  void on_device_erased(LaneState& lane, BytesView device, UnitDraft& unit);
  void on_row_settled(LaneState& lane, DeviceRowName name, bool has_failed);
  void begin(const LaneState& lane) {
    lanes_[lane.lane()] = {};
    idle_for_.reset();
  }
  // Call every 50 ms. REQUIRES: no loaded watch is waiting to be stored.
  void tick();

  // Returns false if the alert is not open. Always completes `request`. The first acknowledgement
  // is kept. REQUIRES: this shard leads the device's lane.
  bool acknowledge(BytesView device, BytesView alert, BytesView by, std::uint64_t request);
  // Returns the trip's record, or an empty string if it is not open. The same conditions hold.
  Bytes end_trip(BytesView device, BytesView trip, std::uint64_t request);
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
    UptimeMillis batch_due = 0, backlog_due = never_wakes;
    bool is_short_wait = false;  // As in Backlog.
    // Its entry in Lane::wakes. A report that only postpones a timer leaves it as it is.
    UptimeMillis wake = never_wakes;
    FixHint fix;
    bool is_stored = false;  // Set when this leader stores its watch; cleared if the write fails.
  };
  struct Lane {
    TextMap<Device> devices;
    std::set<std::pair<UptimeMillis, Bytes>> wakes;
    // The confirmed definitions for which all devices were woken; nothing before the first time.
    std::optional<std::shared_ptr<const AlertSet>> scanned_for;
  };

  const AlertSet& definitions() const;
  WatchRows rows_of(LaneState& lane, BytesView device) const { return {rows_, lane, device}; }
  Backlog& load_backlog(LaneState& lane, BytesView device, WatchDraft& draft) const;
  // Returns an empty one if the device has none, or if it cannot be decoded.
  DeviceState load_state(const LaneState& lane, BytesView device) const;
  // Deletes the gaps and the samples that wait.
  void drop_backlog(LaneState& lane, BytesView device, WatchDraft& draft, UnitDraft& unit) const;
  // Keeps only the uploads in progress that have nothing of these times.
  void erase_backlog(LaneState& lane, BytesView device, MeasurementTimes::Span times,
                     WatchDraft& draft, UnitDraft& unit) const;
  // Call before a trip is ended from outside: the late samples that have arrived belong to it.
  void run_waiting(LaneState& lane, BytesView device, WatchDraft& draft, UnitDraft& unit);
  WatchContext context_of(const LaneState& lane, BytesView device) const;
  Device& remember(LaneId lane, BytesView device);
  void forget(LaneId lane, BytesView device);
  void wake_by(LaneId lane, BytesView id, Device& device, UptimeMillis time);
  void wake_all(const LaneState& lane);
  // Returns its cost, in wakes without late samples.
  std::size_t wake(LaneState& lane, BytesView device);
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
  // Set while every lane is scanned for these definitions and has no timer.
  std::optional<std::shared_ptr<const AlertSet>> idle_for_;
};

}  // namespace naru::broker
