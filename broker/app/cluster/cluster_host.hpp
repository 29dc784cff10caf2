// broker/app/cluster/cluster_host.hpp
//
// What NodeCluster needs of its node.
//
// Interface of an edge. Every call comes on the cluster's thread.
#pragma once

#include <functional>

#include "broker/net/http/passed_call.hpp"
#include "broker/peers/peer_hosts.hpp"
#include "broker/session/context/shard_output.hpp"
#include "cluster/net/peers_host.hpp"

namespace naru::broker {

class ClusterHost : public PeerShards {
 public:
  // A request that another node has passed on; `told` may be called by any thread.
  virtual void answer_passed(passed::Request request,
                             std::function<void(passed::Response)> told) = 0;
  // `done` gets an encoded JoinReply, on any thread.
  virtual void answer_join(const cluster::JoinRequest& request,
                           const std::function<void(Bytes)>& done) = 0;
  virtual cluster::Health health() = 0;
  virtual DiskRoom disk_room() const = 0;
};

}  // namespace naru::broker
