// broker/app/node/node.hpp
//
// Node builds, starts and stops one broker. It owns all parts and gives each the parts it calls.
//
// Start: inspect the store, join the cluster, recover, committer, shards, pipeline, API, listeners.
// Stop:  pipeline, listeners and clients, pending commits, cluster, committer, shards, store.
//
// Used on the main thread and owned by run_narud().
#pragma once

#include <string>
#include <vector>

#include "broker/app/housekeeping/housekeeper.hpp"
#include "broker/app/node/bridge_services.hpp"
#include "broker/app/node/cluster_services.hpp"
#include "broker/app/node/node_control.hpp"
#include "broker/app/node/node_variation.hpp"
#include "broker/app/node/shard_services.hpp"

namespace naru::broker {

class Node {
 public:
  explicit Node(Config config, NodeVariation variation = {});
  ~Node() { stop(); }
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // An error names its remedy, except for Errc::corrupt. Destroy the node after an error.
  Result<void> start();
  // Everything that was acknowledged is on disk when this returns.
  void stop();

  // Names a shard that does not respond, or a commit that has waited longer than `limit`. Returns
  // an empty string if there is none.
  std::string stuck_part(Duration limit);
  Reloader& reloader() { return reloader_; }
  // Names the file that a join and a backup copy. Call it before start().
  void set_config_file(const std::string& path) {
    joins_.set_config_file(path);
    services_.set_config_file(path);
  }
  Instant now() const { return clock_.now(); }
  std::int64_t connections() const { return limiter_.open(); }
  const std::vector<OpenListener>& listeners() const { return listeners_; }

 private:
  ShardSettings settings_of(const Config& config, std::uint16_t shard) const;
  Result<void> load_rules_and_access();
  void create_shards();
  Result<Recovered> recover_lanes();
  void start_committer(std::uint64_t first_journal_number);
  void start_shards();
  void serve_cluster(const Recovered& recovered);
  Result<void> start_pipeline();
  Result<void> start_listeners();
  // Returns true if every shard has committed all its state.
  bool drain_shards();
  void store_stop(bool is_clean);

  Config config_;  // As at the start; Reloader has the configuration in force.
  const NodeVariation variation_;
  NodeStore store_;
  NodeClock clock_{config_, store_};
  RuleBook rules_;
  SharedRoutes routes_;
  ClusterMembership membership_;
  NodeGate gate_;
  StoreThreads threads_;
  Shards shards_;
  std::vector<OpenListener> listeners_;
  Services services_{[this](const Bytes& client_id, const Bytes& user) {
    return bridge_services_.connect_here(client_id, user);
  }};
  ApiEndpoint api_{services_};
  ConnectionDoor limiter_{config_};
  ResourceWatch resources_{config_, shards_, limiter_};
  AccessChecks access_{config_, clock_, gate_, shards_};

  ShardServices shard_services_{
      clock_,   store_,      threads_,
      shards_,  membership_, access_,
      limiter_, services_,   [this](Instant now) { housekeeper_.on_shard_turn(now); }};
  BridgeServices bridge_services_{clock_.system(), shards_, limiter_};
  JoinServer joins_{membership_, api_, services_, threads_};
  ClusterServices cluster_services_;
  Bridges bridges_{bridge_services_};
  Sinks sinks_{clock_.system(), shards_};
  Sources sources_{clock_, shards_, shard_services_.pressure()};
  NodeStatus status_{config_,
                     clock_,
                     store_,
                     threads_,
                     resources_,
                     membership_,
                     listeners_,
                     routes_,
                     rules_,
                     bridges_,
                     sinks_,
                     sources_,
                     reloader_,
                     access_.denied_users(),
                     services_.firmware_health(),
                     services_};
  Reloader reloader_;
  NodeControl control_{status_, shards_, rules_, sinks_, reloader_, status_.backup_watch};
  Housekeeper housekeeper_{config_,  clock_,      store_,
                           shards_,  rules_,      resources_,
                           control_, membership_, access_.key_sets(),
                           status_,  reloader_,   threads_,
                           services_};
  Pulse pulse_;
  bool is_stopped_ = false;
};

}  // namespace naru::broker
