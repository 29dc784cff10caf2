#include "broker/app/membership/cluster_membership.hpp"

#include <algorithm>
#include <csignal>

#include "broker/app/cluster/cluster_file.hpp"
#include "broker/config/shared_settings.hpp"
#include "cluster/lanes/replica_plan.hpp"
#include "storage/base/log.hpp"
#include "storage/tables/lane_data.hpp"

namespace naru::broker {

namespace {

// The main thread has blocked these signals, and waits for them only once the node runs.
bool is_stop_signal_pending() {
  sigset_t pending;
  sigemptyset(&pending);
  sigpending(&pending);
  return sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1 ||
         sigismember(&pending, restart_signal()) == 1;
}

// An unreplicated node serves its lanes without any peer, so it waits only briefly for one.
void await_peer_clock(NodeClock& clock) {
  const Instant until = clock.now() + Seconds{2};
  while (!clock.is_settled() && clock.now() < until) std::this_thread::sleep_for(Millis{10});
  clock.settle_alone();
}

}  // namespace

Result<void> ClusterMembership::join(const Config& config, const NodeStore& store, NodeClock& clock,
                                     SharedRoutes& routes) {
  if (config.cluster.name.empty()) return {};
  // It could found a second cluster, with a replica's data that may be behind.
  if (store.node.has_raft_logs() && !has_cluster_file(config.persistence_location)) {
    return Error{Errc::invalid,
                 "this store is a replica, but the file 'cluster' beside it is missing. Put that "
                 "file back, or move the data directory aside while all other nodes are healthy, "
                 "so that they refill this one"};
  }
  routes.begin_telling();
  settings = std::make_unique<SettingsWatch>();
  cluster = std::make_unique<NodeCluster>(
      config.cluster, NodeCluster::Places{config.persistence_location, config.api_socket}, clock,
      routes);
  const bool has_data = storage::has_lane_rows(*store.look);
  const FormatVersion allowed = FormatKeeper::highest_allowed(config);
  auto started = cluster->start(
      {.node = store.node.node,
       .has_data = has_data,
       .is_rolled_back = store.last_run.rollback == Rollback::anything,
       .format = has_data ? std::max(allowed, store.node.format_version()) : allowed});
  if (!started) return started;
  directory = cluster->wait_until_member(is_stop_signal_pending);
  if (!directory) return Error{Errc::unavailable, "stopped before joining a cluster"};
  if (!directory->is_replicated()) await_peer_clock(clock);
  member = directory->find(cluster->self())->number;
  log(Severity::notice, "member of the cluster", {{"name", directory->name}, {"number", member}});
  return {};
}

const storage::KvStore& ClusterMembership::reader_of(const NodeStore& store) const {
  if (replication) return replication->reader();
  return *store.erasures.kv;
}

Result<void> ClusterMembership::open_replicas(const Config& config, NodeStore& store,
                                              SharedRoutes& routes, const Shards& shards) {
  if (!directory || !directory->is_replicated()) {
    if (!store.node.has_raft_logs()) return {};
    return Error{Errc::invalid,
                 "this store belongs to a replicated cluster, and may lack that cluster's newest "
                 "data; start it with its cluster section and its file 'cluster'"};
  }
  ReplicationSettings own;
  own.raft.self = member;
  own.raft.election_timeout += 2 * config.commit_interval;  // A vote waits for two commits.
  own.name = config.cluster.node_name;
  own.zone = config.cluster.zone;
  own.is_witness = config.cluster.witness;
  own.page_store = store.page_store.get();
  own.replace_after = config.cluster.replace_after;
  if (config.memory_limit != 0) {
    own.log_bytes =
        static_cast<std::size_t>(std::min<std::uint64_t>(own.log_bytes, config.memory_limit / 8));
  }
  replication = std::make_unique<NodeReplication>(cluster->context(), own, store, routes, shards);
  store.node.is_replica = true;  // FormatKeeper::start() stores the row.
  return replication->recovery().read(*store.look, *directory, store.node.incarnation);
}

LaneControl* ClusterMembership::lanes() const {
  if (replication) return replication.get();
  return cluster ? cluster->lanes() : nullptr;
}

std::vector<MemberFacts> ClusterMembership::members() const {
  if (!cluster) return {};
  std::vector<MemberFacts> members = cluster->members();
  settings->add_to(members);
  return members;
}

bool ClusterMembership::has_other_replicas() const {
  return replication && members().size() >= cluster::lane_replicas;
}

void ClusterMembership::use_settings(const Config& config) const {
  if (settings) settings->set_own(shared_setting_digests(config));
}

}  // namespace naru::broker
