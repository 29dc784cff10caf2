// broker/session/publish/replicated_router.hpp
//
// ReplicatedRouter reaches replicated lanes through LaneRelay, also when this shard leads them. So
// a publish survives a change of leader, and fails only when a lane stays unavailable.
//
// No IO. Used on one shard. Owned by Publisher. Bounded as LaneRelay is.
#pragma once

#include "broker/session/publish/lane_relay.hpp"
#include "broker/session/publish/lane_router.hpp"

namespace naru::broker {

class ReplicatedRouter final : public LaneRouter {
 public:
  ReplicatedRouter(const ShardSettings& settings, ShardOutput& output, ShardCounters& counters,
                   OpenPublishes& open)
      : LaneRouter(settings, output, counters, open), relay_(settings, output, open.heard()) {
    relay_.follow_leaders();
  }

  bool take_lanes(PublishPlan& plan) override;
  void send_to_queues(PublishPlan& plan, const storage::MessageRef& kept, const ReplyTo& reply,
                      OpenPublish& open) override;
  bool send(LaneId lane, LaneHop&& hop, Repeat repeat, bool may_spool, OpenPublish& open) override;
  bool can_send(const SpooledHop& /*hop*/) const override { return true; }  // It waits here.
  void send_spooled(const SpooledHop& hop, std::uint64_t number, OpenPublish& open) override;
  OpenPublish* on(const hop::Committed& committed) override;
  OpenPublish* on(const hop::Refused& refused) override;
  void on_time(StoreMillis now) override;
  void follow_leaders(const ClusterView& before, LiveSink& live) override;
  bool has_resends() const override { return relay_.has_resends(); }

 private:
  // Adds a part to `open`. Returns false, and does not, if the lane is unavailable.
  bool add_part(LaneId lane, Repeat repeat, OpenPublish& open);

  LaneRelay relay_;
};

}  // namespace naru::broker
