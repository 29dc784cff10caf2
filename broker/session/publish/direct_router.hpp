// broker/session/publish/direct_router.hpp
//
// DirectRouter serves a single node and an unreplicated cluster, where a lane has one copy. It
// sends a hop straight to the lane's node. While that node is unreachable, hops wait in this node's
// spool.
//
// No IO. Used on one shard. Owned by Publisher. Bounded by the spool.
#pragma once

#include <map>
#include <set>
#include "broker/session/publish/lane_router.hpp"
#include "storage/base/recent_map.hpp"

namespace naru::broker {

class DirectRouter final : public LaneRouter {
 public:
  using LaneRouter::LaneRouter;

  bool take_lanes(PublishPlan& plan) override;
  void send_to_queues(PublishPlan& plan, const storage::MessageRef& kept, const ReplyTo& reply,
                      OpenPublish& open) override;
  bool send(LaneId lane, LaneHop&& hop, Repeat repeat, bool may_spool, OpenPublish& open) override;
  bool can_send(const SpooledHop& hop) const override;
  void send_spooled(const SpooledHop& hop, std::uint64_t number, OpenPublish& open) override;
  void use_spool(PublishSpool& spool) override { spool_ = &spool; }
  void on_repeat(const storage::MessageView& view, const Matches& matches) override;
  void on_forwarded(const hop::Forward& forward, OpenPublish& open) override;
  bool resend(OpenPublish::FarPart& part, OpenPublish& open) override;

  void follow_leaders(const ClusterView& before, LiveSink& live) override;

 private:
  // Returns the node in whose spool a hop for this lane must wait, or 0 if it can be sent.
  MemberNumber spool_for(LaneId lane) const;
  void add_remote_lane(PublishPlan& plan, LaneId lane);
  // `position` is its place in the spool's order.
  void store(MemberNumber node, std::uint64_t position, SpooledHop hop);
  void keep(SpooledHop hop, OpenPublish& open);
  std::map<Place, SpooledHop> split_by_leader(const SpooledHop& hop) const;

  PublishSpool* spool_ = nullptr;
  // The unreachable lanes of outboxes' messages, only to count what is lost with those lanes.
  RecentMap<storage::Origin, std::set<LaneId>> owed_lanes_{16'384};
};

}  // namespace naru::broker
