// broker/app/node/cluster_services.hpp
//
// ClusterServices is the node as its cluster thread sees it. It passes views, hops and forwarded
// API requests to the shards, and reports the node's health for gossip.
//
// Called on the cluster's thread. Owned by Node.
#pragma once

#include "broker/app/endpoint/api_endpoint.hpp"
#include "broker/app/membership/cluster_membership.hpp"
#include "broker/app/node/join_server.hpp"
#include "broker/app/node/pulse.hpp"
#include "broker/app/store/disk_watch.hpp"
#include "broker/app/store/node_clock.hpp"

namespace naru::broker {

class ClusterServices final : public ClusterHost {
 public:
  ClusterServices(const NodeClock& clock, const Shards& shards, std::size_t shard_count,
                  const ClusterMembership& membership, NodePressure& pressure,
                  const DiskWatch& disk, ApiEndpoint& api, JoinServer& joins)
      : clock_(clock),
        shards_(shards),
        membership_(membership),
        pressure_(pressure),
        disk_(disk),
        api_(api),
        joins_(joins),
        pulse_(shard_count) {}

  void use_view(const ClusterView& view, std::function<void()> done) override;
  void put_far(FarMail&& mail, std::function<void()> done) override;
  void answer_passed(passed::Request request, std::function<void(passed::Response)> done) override;
  void answer_join(const cluster::JoinRequest& request,
                   const std::function<void(Bytes)>& done) override {
    joins_.answer(request, done);
  }
  StoreMillis store_now() const override { return clock_.store_now(); }
  cluster::Health health() override;
  DiskRoom disk_room() const override { return disk_.room(); }

 private:
  const NodeClock& clock_;
  const Shards& shards_;
  const ClusterMembership& membership_;
  NodePressure& pressure_;
  const DiskWatch& disk_;
  ApiEndpoint& api_;
  JoinServer& joins_;
  Pulse pulse_;
};

}  // namespace naru::broker
