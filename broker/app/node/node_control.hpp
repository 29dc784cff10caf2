// broker/app/node/node_control.hpp
//
// NodeControl is the node as the /v1 API sees it. It runs a request's work on a shard, a store
// thread or another node, and resumes the request's coroutine on shard 0.
//
// Called on shard 0. Owned by Node.
#pragma once

#include <deque>

#include "broker/app/backup/backup_source.hpp"
#include "broker/app/reload/reloader.hpp"
#include "broker/app/status/node_status.hpp"
#include "broker/calls/control.hpp"

namespace naru::broker {

class NodeControl final : public Control {
 public:
  // `node` gives read access to every part; the other arguments are the parts that requests change.
  NodeControl(const NodeStatus& node, const Shards& shards, RuleBook& rules, Sinks& sinks,
              Reloader& reloader, BackupWatch& backups)
      : node_(node),
        shards_(shards),
        rules_(rules),
        sinks_(sinks),
        reloader_(reloader),
        backups_(backups) {}

  std::vector<MemberFacts> members() const override { return node_.membership.members(); }
  void give_up_member(std::uint16_t number, bool is_forced) override;
  void begin_replication() override;
  LaneControl* lanes() override;
  FarRoutes far_routes(const FarQuery& query) const override { return node_.routes.far(query); }
  std::uint16_t leader_of(LaneId lane) const override;
  awaitable<std::optional<HttpResponse>> pass_on(std::uint16_t home, HttpRequest request) override;

  std::uint16_t shards() const override { return static_cast<std::uint16_t>(shards_.size()); }
  std::uint16_t shard_of(BytesView key) const override { return shard_of_key(shards_, key); }
  awaitable<void> run(std::uint16_t shard, std::function<void(ShardCore&)> f) override;
  awaitable<bool> commit(std::uint16_t shard,
                         std::function<bool(ShardCore&, std::uint64_t request)> f) override;
  awaitable<void> read(std::function<void(const storage::KvStore&)> f) override;

  bool pause_sink(std::string_view name, bool paused) override {
    return sinks_.set_paused(name, paused);
  }
  awaitable<Result<SinkTest>> test_sink(Bytes name) override;
  awaitable<std::optional<storage::RuleSwitch>> switch_rule(storage::RuleSwitch wanted) override;
  bool takes_commands() const override { return node_.config.commands; }
  bool has_user(BytesView name) const override { return reloader_.has_user(name); }
  storage::Definitions definition_problems() const override {
    return reloader_.definition_problems();
  }
  std::shared_ptr<const AlertCatalog> alerts() const override { return reloader_.alerts(); }
  NodeFacts facts() const override { return node_.gather(); }
  std::vector<std::string> own_warnings(const NodeFacts& facts) const override {
    return node_.own_warnings(facts);
  }
  void accept_clock() override { node_.clock.accept(); }
  bool has_synchronized_clock() const override { return is_clock_synchronised(); }
  FormatFacts format() const override { return node_.membership.format->facts(); }
  std::optional<Behaviour> behaviour_option() const override {
    return reloader_.behaviour_option();
  }
  std::uint32_t store_id() const override;
  awaitable<StoreFacts> store_facts() override;
  awaitable<Result<BackupTold>> backup(std::string directory) override;
  awaitable<Result<BackupTold>> back_up_cluster(std::string directory) override;
  awaitable<Result<BackupTold>> back_up_in_series(std::string directory, std::size_t keep,
                                                  bool is_cluster) override;
  awaitable<HttpResponse> answer_backup_step(Bytes body) override;
  awaitable<ReloadOutcome> reload() override;
  awaitable<Result<void>> check_definition(BytesView kind, Bytes name, Bytes json) override;
  awaitable<std::vector<HostGrant>> sink_hosts() override;
  awaitable<bool> use_definitions(std::shared_ptr<const storage::Definitions> records) override;
  WallMillis wall() const override { return node_.clock.wall(); }
  StoreMillis store_now() const override { return node_.clock.store_now(); }

 private:
  using Finish = std::function<void(bool)>;

  // Calls begin(finish), and resumes on shard 0 with the value that any thread passes to finish.
  awaitable<bool> wait_for(std::function<void(Finish)> begin);
  awaitable<void> run_on(boost::asio::thread_pool* pool, std::function<void()> work);
  awaitable<Result<void>> run_file_work(std::function<Result<void>()> work);
  awaitable<void> run_on_all(std::function<void(ShardCore&)> f);
  // Stores the switch, and then applies it on every shard. REQUIRES: no other switch is running.
  awaitable<std::optional<storage::RuleSwitch>> commit_switch(storage::RuleSwitch wanted);

  const NodeStatus& node_;
  const Shards& shards_;
  RuleBook& rules_;
  Sinks& sinks_;
  Reloader& reloader_;
  BackupWatch& backups_;
  // Set when a rule switch begins; cleared when it has ended and no other one waits.
  bool is_switching_ = false;
  std::deque<Finish> waiting_switches_;  // Oldest first.
  BackupSource backup_source_{*this, node_, std::bind_front(&NodeControl::run_file_work, this)};
};

}  // namespace naru::broker
