// test/sim/fleet/housekeeping.cpp
//
// What narud's housekeeper and RocksDB do for every machine: retention, scrubs, and dropping the
// journal entries that nobody needs.
#include "broker/session/publish/publisher.hpp"
#include "broker/shard/retention/lane_yield.hpp"
#include "broker/shard/retention/stream_keeper.hpp"
#include "test/sim/fleet/model_scrubber.hpp"
#include "test/sim/fleet/parts.hpp"
#include "test/sim/fleet/sim_retention_host.hpp"

namespace naru::test {
namespace {

// For one run of a node.
struct NodeChores {
  NodeChores(Server& its_server, Rng rng)
      : server(its_server),
        host(std::make_shared<SimRetentionHost>(server)),
        keeper(host, server.node()->reader()),
        scrubber(server, rng) {
    for (const broker::StreamConfig& each : server.streams) {
      retentions.push_back({each.name, each.retention, each.retention_bytes});
      if (server.is_edge || each.name != telemetry_stream) continue;
      retentions.back().waits_for_sinks = server.world.has("waits-for-sink");
      retentions.back().follows_disk = server.world.has("short-disk");
      if (server.world.has("sink")) retentions.back().sinks = {Bytes{sink_name}};
    }
  }

  Server& server;
  std::shared_ptr<SimRetentionHost> host;
  broker::StreamKeeper keeper;
  ModelScrubber scrubber;
  std::vector<broker::StreamRetention> retentions;
  WallMillis drop_journal_at = 0, give_way_at = 0;
};

class Housekeeping final : public Part {
 public:
  explicit Housekeeping(World& world) : world_(world), rng_(world.rng_for("housekeeping")) {}

  void on_start(Server& server) override {
    nodes_.push_back(std::make_unique<NodeChores>(server, rng_.fork()));
  }
  void on_stop(Server& server) override {
    std::erase_if(nodes_, [&server](const auto& each) { return &each->server == &server; });
  }

  void step() override {
    for (const auto& each : nodes_) {
      if (!each->server.is_running()) continue;
      if (each->host->is_reading() && rng_.chance(0.3)) each->host->run_read();
      if (world_.is_round()) do_round(*each);
    }
  }

  bool is_busy() const override {
    return std::ranges::any_of(nodes_, [](const auto& each) {
      return each->host->is_reading() || each->scrubber.is_busy();
    });
  }

  WallMillis next_event() const override {
    WallMillis next = no_event;
    for (const auto& each : nodes_) next = std::min(next, each->scrubber.next_event());
    return next;
  }

  std::string unsettled() const override {
    std::string who;
    for (const auto& each : nodes_) {
      if (each->server.node()->erasures().pending() != 0) who += " a scrub of " + each->server.name;
    }
    return who;
  }

 private:
  void do_round(NodeChores& chores) {
    SimNode& node = *chores.server.node();
    // A question about a lane without a leader takes seconds. One in each round would never let
    // the world come to rest.
    if (world_.has_skipped() || world_.now() - Seconds{2} > chores.host->answered_at())
      chores.keeper.tick(chores.retentions, node.clock_row(), node.store_time(world_.now()));
    if (world_.has("short-disk") && world_.wall() >= chores.give_way_at) give_way(chores);
    const bool may_drop_journal = !is_any_resend_pending();
    chores.scrubber.tick(may_drop_journal);
    if (!may_drop_journal || world_.wall() < chores.drop_journal_at) return;
    chores.drop_journal_at = world_.wall() + rng_.below(day_ms);
    world_.count("journal entries dropped", node.drop_journal());
  }

  // Each shard acts as if its records had filled a disk. No session is large enough to be ended.
  void give_way(NodeChores& chores) {
    chores.give_way_at = world_.wall() + rng_.below(2 * day_ms);
    const auto work = [this, rules = broker::YieldRules{chores.retentions, UINT64_MAX}](
                          broker::ShardCore& core) {
      broker::DiskYield yield;
      core.lanes().each_lane([&](broker::LaneState& lane) { add_yield(core, lane, rules, yield); });
      const broker::GiveWay order = decide_give_way({0, yield.stream_bytes, yield.stream_bytes},
                                                    yield, core.lanes().context().store_now, false);
      if (order.expired_through != 0) world_.count("short disks that took expired records");
      if (order.sent_through != 0) world_.count("short disks that took sent records");
      core.lanes().each_lane(
          [&](broker::LaneState& lane) { broker::give_way(core, lane, rules, order); });
    };
    for (std::size_t shard = 0; shard < chores.host->shards(); ++shard)
      chores.host->post(shard, work);
  }

  // After a restart, a node recognizes a resent message by its journal entry. Without that entry it
  // stores the message twice, as the guide says, and the checkers would report the duplicate.
  bool is_any_resend_pending() const {
    for (const auto& each : nodes_) {
      SimNode& node = *each->server.node();
      for (std::uint16_t shard = 0; shard < node.shards(); ++shard) {
        if (node.shard(shard).publisher().router().has_resends()) return true;
      }
    }
    return false;
  }

  World& world_;
  Rng rng_;
  std::vector<std::unique_ptr<NodeChores>> nodes_;
};

}  // namespace

std::unique_ptr<Part> make_housekeeping(World& world) {
  return std::make_unique<Housekeeping>(world);
}

}  // namespace naru::test
