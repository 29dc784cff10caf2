// broker/app/membership/cluster_membership.hpp
//
// ClusterMembership is a node's place in its cluster. For a single node only `format` is set.
//
// Filled in by Node::start() before any shard runs, and then read on any thread.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "broker/app/cluster/node_cluster.hpp"
#include "broker/app/cluster/node_replication.hpp"
#include "broker/app/membership/format_keeper.hpp"
#include "broker/app/membership/settings_watch.hpp"
#include "broker/app/store/node_store.hpp"

namespace naru::broker {

struct ClusterMembership {
  // Does nothing unless the configuration has a cluster section. Otherwise blocks until this node
  // is a member of a cluster whose format version it writes. Returns Errc::unavailable if SIGTERM,
  // SIGINT or restart_signal() arrives first.
  Result<void> join(const Config& config, const NodeStore& store, NodeClock& clock,
                    SharedRoutes& routes);

  // Reads the Raft logs, if the cluster is replicated. REQUIRES: join() has succeeded.
  Result<void> open_replicas(const Config& config, NodeStore& store, SharedRoutes& routes,
                             const Shards& shards);
  // Returns the store as readers of streams must see it.
  const storage::KvStore& reader_of(const NodeStore& store) const;
  // Returns null on a single node.
  LaneControl* lanes() const;
  // Returns the lane moves that were in progress when the last run ended.
  cluster::move::Kept moving() const {
    return cluster && !replication ? cluster->moving() : cluster::move::Kept{};
  }
  std::vector<MemberFacts> members() const;
  // Returns true if the other members can refill this one.
  bool has_other_replicas() const;
  std::optional<ReplicationStatus> status() const {
    return replication ? replication->replication() : std::nullopt;
  }
  // Call when the configuration and its access files have been loaded.
  void use_settings(const Config& config) const;

  std::unique_ptr<FormatKeeper> format = std::make_unique<FormatKeeper>();
  std::unique_ptr<NodeCluster> cluster;
  std::unique_ptr<SettingsWatch> settings;
  std::unique_ptr<LaneCarrier> carrier;
  std::unique_ptr<NodeReplication> replication;  // Null unless the cluster is replicated.
  std::optional<cluster::Directory> directory;   // As it was at the start.
  MemberNumber member = 0;                       // This node's number.
};

}  // namespace naru::broker
