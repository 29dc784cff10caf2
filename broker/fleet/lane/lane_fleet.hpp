// broker/fleet/lane/lane_fleet.hpp
//
// LaneFleet is what a lane's leader does for every device, whatever its protocol: presence,
// traffic, state, alerts and the check of guards. It is also the entrance for appends to `$state`.
//
// No IO. Used on one shard. Owned by ShardFleet.
#pragma once

#include "broker/fleet/lane/device_index.hpp"
#include "broker/fleet/lane/erased_ranges.hpp"
#include "broker/fleet/lane/guard_check.hpp"
#include "broker/fleet/lane/instruction_replays.hpp"

namespace naru::broker {

class LaneCommands;

class LaneFleet final : public DeviceEvents, public CommandDelivery {
 public:
  LaneFleet(LaneContext& context, DeviceRows& rows, const LaneClients& clients,
            LaneStreams& streams, LaneOutboxes& outboxes, LaneCommands& commands,
            Publisher& publisher);

  // Registers the fleet and the enabled protocols with the leader. All protocols serve requests,
  // which can come from a node that has enabled one earlier than this node.
  void connect(DeviceProtocols all, DeviceProtocols enabled);
  void on(hop::StreamAppend& append);
  // Adds an ordinary report to the empty unit and returns true; the caller then answers for it. Any
  // other report is merged and answered here.
  bool on_report(hop::StreamAppend& report, UnitDraft& unit);

  LanePresence& presence() { return presence_; }
  LaneTraffic& traffic() { return traffic_; }
  LaneAlerts& alerts() { return alerts_; }
  ErasedRanges& erased() { return erased_; }
  DeviceIndex& index() { return index_; }
  LaneDeviceStates& states() { return states_; }
  DeviceReplies& replies() { return replies_; }
  const GuardCheck& guards() const { return guards_; }

  void on_lane_begun(LaneState& lane) override {
    index_.clear(lane.lane());
    presence_.begin(lane);
    alerts_.begin(lane);
    erased_.begin(lane);
  }
  void on_tick() override;
  void flush() override { telemetry_.flush(); }
  void on_stopping() override { traffic_.save_all(); }
  void on_connected(const Presence& presence) override;
  void on_resumed(BytesView device) override;
  void on_session_resumed(LaneState& lane, const Session& session) override {
    replays_.request(lane, session);
  }
  void on_disconnected(const hop::Detach& detach) override;
  void on_session_settled(LaneState& lane, BytesView client_id) override {
    index_.note_change(lane.lane(), client_id);
  }
  void on_queued_offline(LaneState& lane, BytesView client_id) override {
    index_.note_change(lane.lane(), client_id, DeviceIndex::Group::queued);
  }
  void on_row_settled(LaneState& lane, DeviceRowName name, bool has_failed) override;
  void on_clock_doubted(WallMillis until) override { guards_.doubt_times(until); }
  void on_clock_trusted() override { guards_.trust_clock(); }
  Bytes find_guard_failure(LaneState& lane, BytesView device,
                           const CommandGuard& guard) const override {
    return guards_.check(lane, device, guard);
  }
  void add_guard_times(BytesView device, const CommandGuard& guard,
                       MeasurementTimes& times) override;

 private:
  LaneContext& context_;
  LaneCommands& commands_;
  DeviceProtocols all_, enabled_;
  DeviceReplies replies_;
  LaneTraffic traffic_;
  LanePresence presence_;
  DeviceIndex index_;
  LaneAlerts alerts_;
  LaneDeviceStates states_;
  LaneTelemetry telemetry_;
  GuardCheck guards_;
  InstructionReplays replays_;
  ErasedRanges erased_;
};

}  // namespace naru::broker
