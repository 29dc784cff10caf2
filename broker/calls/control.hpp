// broker/calls/control.hpp
//
// Control is all that the HTTP interface knows of the node behind it: its shards, its store, its
// clock, and the facts nobody but the node as a whole can tell.
//
// Interface of an edge. Called on shard 0 alone; every answer comes back on shard 0's executor.
// Owned by:   the composition root. Must outlive the HttpServer, and every shard must have ended
//             before shard 0's io_context is destroyed.
// Bounded by: one function of ours on each shard at a time per request.
#pragma once

#include <bitset>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/calls/balance_lease.hpp"
#include "broker/calls/format_facts.hpp"
#include "broker/calls/lane_control.hpp"
#include "broker/calls/member_facts.hpp"
#include "broker/calls/node_facts.hpp"
#include "broker/config/behaviour.hpp"
#include "broker/config/sink_grants.hpp"
#include "broker/mqtt/routing/far_routes.hpp"
#include "broker/net/http/http_message.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"
#include "storage/tables/definitions_row.hpp"
#include "storage/tables/switch_rows.hpp"

namespace naru::storage {
class KvStore;
}

namespace naru::broker {

class ShardCore;
struct AlertCatalog;

using LaneSet = std::bitset<cluster::lane_count>;

class Control {
 public:
  virtual ~Control() = default;
  virtual std::vector<MemberFacts> members() const { return {}; }  // Of no cluster: none.
  // It will not come back, and what it kept is lost: its lanes begin anew on other nodes.
  // `is_forced`: in a replicated cluster, without the consent of a majority.
  virtual void give_up_member(std::uint16_t, bool /*is_forced*/) {}
  // Raises the cluster to the replicated level. Only the leader of lane 0 can.
  virtual void begin_replication() {}
  virtual LaneControl* lanes() { return nullptr; }  // Of no cluster: none.
  // Returns nothing unless the cluster is replicated.
  std::optional<ReplicationStatus> replication() {
    return lanes() == nullptr ? std::nullopt : lanes()->replication();
  }
  virtual FarRoutes far_routes(const FarQuery&) const { return {}; }  // Of other nodes.
  virtual std::uint16_t shards() const = 0;
  virtual std::uint16_t shard_of(BytesView device_or_key) const = 0;  // Of its lane.
  // Returns the number of the node that leads the lane, 0 for this node, or no_leader.
  static constexpr std::uint16_t no_leader = 0xffff;
  virtual std::uint16_t leader_of(cluster::LaneId) const { return 0; }
  std::uint16_t home_elsewhere(BytesView key) const { return leader_of(cluster::lane_of(key)); }
  // What that node answers. Empty: it cannot be reached, or was lost before it had answered.
  virtual awaitable<std::optional<HttpResponse>> pass_on(std::uint16_t, HttpRequest) {
    co_return std::nullopt;
  }
  // Runs f on that shard's thread, then resumes the caller on its own executor (shard 0).
  virtual awaitable<void> run(std::uint16_t shard, std::function<void(ShardCore&)> f) = 0;
  // The same for something that is committed: f gets a request number to hand to LaneShard;
  // resumes when LaneShard answered it. False: the commit failed. f returns false when nothing
  // was submitted (then resumes at once with true).
  virtual awaitable<bool> commit(std::uint16_t shard,
                                 std::function<bool(ShardCore&, std::uint64_t request)> f) = 0;
  // Reads of the store, on the reader thread; resumes on shard 0.
  virtual awaitable<void> read(std::function<void(const storage::KvStore&)> f) = 0;
  virtual bool pause_sink(std::string_view, bool) { return false; }  // Or resume it. False: none.
  // Contacts the sink's target. An error means that no test ran.
  virtual awaitable<Result<SinkTest>> test_sink(Bytes /*name*/) {
    co_return Error{Errc::not_found, "there are no sinks"};
  }
  // Enables a rule or disables it. Every shard goes by it, and it is on disk, when this resumes; a
  // change that is older than the last is none. changed_at 0: now. Nothing: it could not be stored.
  virtual awaitable<std::optional<storage::RuleSwitch>> switch_rule(storage::RuleSwitch) {
    co_return std::nullopt;
  }
  virtual bool takes_commands() const { return true; }
  // Returns true if a password file or a definition has this MQTT user.
  virtual bool has_user(BytesView /*name*/) const { return false; }
  virtual NodeFacts facts() const = 0;
  // Returns what an operator has chosen or cannot undo on this node, which leaves it green. The
  // argument is the result of facts().
  virtual std::vector<std::string> own_warnings(const NodeFacts&) const { return {}; }
  // The operator vouches for the system clock.
  virtual void accept_clock() {}
  virtual bool has_synchronized_clock() const { return false; }
  virtual FormatFacts format() const { return {}; }
  virtual std::optional<Behaviour> behaviour_option() const { return std::nullopt; }
  virtual std::uint32_t store_id() const { return 0; }  // For StreamCursor::store.
  virtual awaitable<StoreFacts> store_facts() = 0;
  // On a thread of its own; resumes on shard 0 when the copy is on disk.
  virtual awaitable<Result<BackupTold>> backup(std::string directory) = 0;
  // The same for all lanes of the cluster.
  virtual awaitable<Result<BackupTold>> back_up_cluster(std::string directory) {
    return backup(std::move(directory));
  }
  // Takes either kind inside `directory`, and deletes all but the newest `keep` of that series.
  virtual awaitable<Result<BackupTold>> back_up_in_series(std::string /*directory*/,
                                                          std::size_t /*keep*/,
                                                          bool /*is_cluster*/) {
    co_return Error{Errc::unavailable, "this node keeps no series of backups"};
  }
  // Serves a step of a cluster's backup for another node.
  virtual awaitable<HttpResponse> answer_backup_step(Bytes /*body*/) {
    co_return HttpResponse{404, {}, {}, {}};
  }
  // Reads the configuration and its files again.
  virtual awaitable<ReloadOutcome> reload() = 0;
  // Returns why a definition cannot be set, or be deleted if `json` is empty. `kind` is a constant.
  virtual awaitable<Result<void>> check_definition(BytesView /*kind*/, Bytes /*name*/,
                                                   Bytes /*json*/) {
    co_return Result<void>{};
  }
  // Returns the alerts, trips and zones that are in force on this node.
  virtual std::shared_ptr<const AlertCatalog> alerts() const { return nullptr; }
  // Returns a sentence for each definition that does not work on this node, by KIND/NAME.
  virtual storage::Definitions definition_problems() const { return {}; }
  // Returns the hosts that this node's file grants to defined sinks.
  virtual awaitable<std::vector<HostGrant>> sink_hosts() { co_return std::vector<HostGrant>{}; }
  // Resumes when the definitions among these records are in force on this node.
  // Returns false if its copy of them could not be stored; call it again later.
  virtual awaitable<bool> use_definitions(std::shared_ptr<const storage::Definitions> /*records*/) {
    co_return true;
  }
  virtual WallMillis wall() const = 0;
  virtual StoreMillis store_now() const = 0;

  // A lane is set when a call has waited for it in vain, and cleared when it answers. Meanwhile
  // no call waits for it.
  LaneSet overdue_lanes;
  BalanceLease balance_lease;
};

}  // namespace naru::broker
