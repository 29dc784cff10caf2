// broker/app/cluster/cluster_host.hpp
//
// What NodeCluster needs of its node.
//
// Interface of an edge. Every call comes on the cluster's thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "broker/net/http/passed_call.hpp"
#include "broker/session/context/cluster_view.hpp"
#include "broker/session/context/shard_output.hpp"
#include "broker/session/hop/node_mail.hpp"
#include "cluster/lanes/directory.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

// What the shards of a node begin with: nobody else is there yet.
ClusterView first_view(const cluster::Directory& directory, const cluster::NodeId& self,
                       std::uint16_t shards);

struct FarMail {
  mail::Hops hops;
  StoreMillis sent_at = 0;  // By this node's store time.
  // Of their stream. Set by a shard that cannot read hops of it; then it takes none behind them.
  std::shared_ptr<std::atomic<bool>> is_unreadable;
  MemberNumber sender = 0;
};

class ClusterHost {
 public:
  virtual ~ClusterHost() = default;
  // Every shard takes it over, in order with what is put behind it; `done` may be called by any.
  virtual void use_view(const ClusterView& view, std::function<void()> done) = 0;
  // done: called by the shard when it has come behind them, or empty. REQUIRES: the node has that
  // shard.
  virtual void put_far(FarMail&& mail, std::function<void()> done) = 0;
  // A request that another node has passed on; `told` may be called by any thread.
  virtual void answer_passed(passed::Request request,
                             std::function<void(passed::Response)> told) = 0;
  virtual StoreMillis store_now() const = 0;
  virtual cluster::Health health() = 0;
  virtual DiskRoom disk_room() const = 0;
};

}  // namespace naru::broker
