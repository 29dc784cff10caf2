// broker/fleet/lane/lane_device_states.hpp
//
// LaneDeviceStates changes the state documents of a shard's devices: for the API, for the device's
// own requests over MQTT, and for LaneTelemetry and the device protocols.
//
// Requests and telemetry arrive as appends to the stream `$state`, keyed by the device. They
// therefore reach the lane, are resent and are acknowledged like any stream record. Responses and
// deltas are published after the commit and are not stored: a device asks again, and gets its delta
// whenever it connects.
//
// No IO. Used on one shard. Owned by LaneFleet. Bounded by FleetSettings::devices_per_lane
// documents of state_bytes_max in a lane.
#pragma once

#include "broker/fleet/alert/lane_alerts.hpp"
#include "broker/fleet/device/device_state.hpp"
#include "broker/fleet/device/state_differ.hpp"
#include "broker/fleet/lane/device_protocol.hpp"
#include "broker/fleet/lane/device_replies.hpp"
#include "broker/fleet/lane/guard_runs.hpp"
#include "broker/fleet/lane/state_fitness.hpp"
#include "broker/session/leader/device_rows.hpp"

namespace naru::broker {

class LaneClients;

class LaneDeviceStates {
 public:
  struct Verdict {
    unsigned status = 200;  // As in HTTP.
    Bytes text;             // The document, or the error message.

    static constexpr unsigned too_large = 413, no_room = 507;
    bool is_ok() const { return status == 200; }
    static Verdict of(const Error& error) {
      return {error.code == Errc::no_space ? too_large : 400u, error.text};
    }
  };

  LaneDeviceStates(LaneContext& context, DeviceRows& rows, const LaneClients& clients,
                   DeviceReplies& replies, const DeviceProtocols& protocols, LaneAlerts& alerts)
      : context_(context),
        rows_(rows),
        clients_(clients),

        replies_(replies),
        protocols_(protocols),
        alerts_(alerts),
        fitness_(context, rows),
        runs_(context, rows) {}

  // Each completes `request`: at once if the status is an error, or else after the commit.
  // REQUIRES: this shard leads the device's lane.
  Verdict update(BytesView device, StateUpdate update, std::uint64_t request);
  Verdict erase(BytesView device, std::uint64_t request);

  // Each answers the append.
  void on_update(const hop::StreamAppend& append);
  void on_get(const hop::StreamAppend& append);
  // Adds the device's delta if it has one.
  void add_delta(LaneState& lane, BytesView device, std::vector<DeviceReplies::Reply>& deltas);

  DeviceRows& rows() { return rows_; }
  StateFitness& fitness() { return fitness_; }
  GuardRuns& runs() { return runs_; }
  const GuardRuns& runs() const { return runs_; }
  // Call for a report that is acknowledged without being merged. `time` is its own, or 0.
  void note_unmerged(const hop::StreamAppend& report, WallMillis time, UnitDraft& unit);
  // The same for a rejected update, if it may have had reported values.
  void note_rejected(const hop::StreamAppend& request, UnitDraft& unit);

  // For LaneTelemetry and the device protocols.
  // A document between the start of a change and its write.
  struct Draft {
    LaneState& lane;
    BytesView device;
    DeviceState state;
    Bytes old_delta;
    bool is_unreadable = false;  // Set if the stored row cannot be decoded; check() then fails.
    std::optional<WatchDraft> watch{};  // Set by observe(), and stored by write().
    bool has_forgotten_fix = false;     // Set when the stored last fix was dated by a later clock.
  };

  static Draft decode(LaneState& lane, BytesView device, const Bytes* row);
  Draft open(BytesView device) const;
  // Returns a status of 200 if the changed document may be stored.
  Verdict check(const Draft& draft, std::optional<std::uint64_t> version);
  // Call after each merge that has changed reported values, so that alerts and trips see them.
  void observe(Draft& draft, const SampleNote& sample);
  // The same for a request that was made just now, and may have no reported values.
  void observe_request(Draft& draft, const StateUpdate& update, bool is_from_device);
  LaneAlerts& alerts() { return alerts_; }
  void write(Draft& draft, UnitDraft& unit);
  // Writes only which values are fit for guards.
  void write_fitness(const Draft& draft, UnitDraft& unit);
  // Writes only what alerts and trips have noted.
  void write_watch(Draft& draft, UnitDraft& unit);
  // Call when the document is deleted. Deletes the rows that belong to it.
  void erase_companions(const Draft& draft, UnitDraft& unit);
  // Writes, and reports the change to the device protocols.
  void write_and_announce(Draft& draft, UnitDraft& unit);
  // Adds a report to the unit as a change. Returns false, and does nothing, unless the report
  // is fit, is ordinary for StateDiffer, and nothing watches the document.
  bool log_report(const hop::StreamAppend& report, const Evidence& evidence, UnitDraft& unit);
  bool is_watched(BytesView device) const;  // See DeviceProtocol::watches_state().
  // Returns false if the disk cannot take a change of the state, or a record about that change.
  bool has_room(BytesView device) const;
  void refuse_for_full_disk(const hop::StreamAppend& append);
  // Answers the append when the unit is committed, or at once if the unit is empty.
  void acknowledge(const hop::StreamAppend& append, UnitDraft& unit);

 private:
  void write_fixes(const Draft& draft, UnitDraft& unit);
  void forget_fixes(const Draft& draft, UnitDraft& unit);
  // An empty value deletes the row.
  void put_if_changed(const Draft& draft, DeviceRowKind kind, Bytes value, UnitDraft& unit);
  void reject(const hop::StreamAppend& append, const Verdict& verdict);

  LaneContext& context_;
  DeviceRows& rows_;
  const LaneClients& clients_;
  DeviceReplies& replies_;
  const DeviceProtocols& protocols_;
  LaneAlerts& alerts_;

  StateFitness fitness_;
  GuardRuns runs_;
  StateDiffer differ_;
};

}  // namespace naru::broker
