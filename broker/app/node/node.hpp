// broker/app/node/node.hpp
//
// Node is one running broker: its store, its committer, its shards and listeners, put together
// and taken apart in the right order. Bounded by the configuration.
//
// Edge. Made, owned and stopped by main(); shards call its virtual functions on their threads.
// Start: look at the store, recovery, store, committer, shards, listeners, socket, port file.
// Stop:  listeners, clients, commits, committer, shards, store.
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>

#include "broker/api/query/control.hpp"
#include "broker/app/access/access_caller.hpp"
#include "broker/app/access/admission_queue.hpp"
#include "broker/app/access/connection_door.hpp"
#include "broker/app/access/listeners.hpp"
#include "broker/app/access/node_gate.hpp"
#include "broker/app/cluster/node_cluster.hpp"
#include "broker/app/node/node_variation.hpp"
#include "broker/app/node/pulse.hpp"
#include "broker/app/pipeline/bridges.hpp"
#include "broker/app/pipeline/rule_book.hpp"
#include "broker/app/pipeline/sinks.hpp"
#include "broker/app/pipeline/sources.hpp"
#include "broker/app/store/disk_watch.hpp"
#include "broker/app/store/journal_keeper.hpp"
#include "broker/app/store/memory_watch.hpp"
#include "broker/app/store/node_store.hpp"
#include "broker/config/config_file.hpp"
#include "broker/http/http_server.hpp"
#include "broker/net/shard/shard.hpp"
#include "broker/net/shard/shared_routes.hpp"
#include "storage/kv/committer.hpp"

namespace naru::broker {

class Node : public ShardHost, public BridgeHost, public Control, public ClusterHost {
 public:
  explicit Node(Config config, NodeVariation variation = {});
  ~Node() override;

  Result<void> start();  // Errors name what to do, but for corrupt; after one it is destroyed.
  // Where a reload gets the configuration from. Before start().
  void read_again_by(std::function<ConfigOutcome()> reread) { reread_ = std::move(reread); }
  ReloadOutcome reload_now();  // Reads again what may change. Any thread; the log has it.
  // Of every reload: true when it begins, false when it is over. Before start().
  void tell_reloads_to(std::function<void(bool begins)> told) { reload_told_ = std::move(told); }
  // Names a shard that does not answer, or a commit that takes too long. Always on one thread.
  std::string stuck_part(Duration limit);
  std::int64_t connections() const { return door_.open(); }
  void stop();  // In order; what was acknowledged is on disk when it returns.
  const std::vector<OpenListener>& listeners() const { return listeners_; }

  // ---- ShardHost ----
  Instant now() const override { return clock_.now(); }
  StoreMillis store_now() const override;
  WallMillis wall() const override { return clock_.wall(); }
  NodePressure& pressure() override { return pressure_; }
  void deliver(Place place, std::uint32_t losses, std::vector<Hop>& hops) override;
  void hand_over(std::uint16_t shard, Handed handed) override;
  void submit(std::uint16_t shard, std::vector<storage::CommitUnit>&& units) override;
  void resume_commits(std::uint16_t shard) override;
  void change_horizon(const std::vector<HorizonChange>& changes) override;
  bool read_cached(Fetched& fetched) override;
  void read_later(std::uint16_t shard, Fetch fetch) override;
  void judge_later(std::uint16_t shard, Application application) override;
  void ask_right(std::uint16_t shard, RightQuestion question) override;
  ConnectionQuota::Refusal admit_connection(int fd, Listener& to, BytesView address) override;
  ConnectionQuota::Refusal locate_connection(int fd, BytesView address) override;
  void connection_gone(int fd, Listener& listener) override;
  void channel_failed(const ChannelFailure& failure) override;

  // ---- BridgeHost ----
  int connect_here(const Bytes& client_id, const Bytes& user) override;
  void look_at_queue(const Bytes& client_id, std::function<void(QueuePlace)> then) override;

  // ---- ClusterHost ----
  void use_view(const ClusterView& view, std::function<void()> done) override;
  void put_far(FarMail&& mail, std::function<void()> done) override;
  void answer_passed(passed::Request request, std::function<void(passed::Response)> told) override;
  cluster::Health health() override;

  // ---- Control ----
  std::vector<MemberFacts> members() const override;
  void give_up_member(std::uint16_t number) override;
  LaneControl* lanes() override { return cluster_ ? cluster_->lanes() : nullptr; }
  FarRoutes far_routes(const FarQuery& query) const override;
  std::uint16_t shards() const override { return static_cast<std::uint16_t>(shards_.size()); }
  std::uint16_t shard_of(BytesView key) const override;
  std::uint16_t home_elsewhere(BytesView key) const override;
  awaitable<std::optional<HttpResponse>> pass_on(std::uint16_t home, HttpRequest request) override;
  awaitable<void> run(std::uint16_t shard, std::function<void(ShardCore&)> f) override;
  awaitable<bool> commit(std::uint16_t shard,
                         std::function<bool(ShardCore&, std::uint64_t request)> f) override;
  awaitable<void> read(std::function<void(const storage::KvStore&)> f) override;
  bool pause_sink(std::string_view name, bool paused) override;
  awaitable<std::optional<storage::RuleSwitch>> switch_rule(storage::RuleSwitch) override;
  NodeFacts facts() const override;
  awaitable<StoreFacts> store_facts() override;
  awaitable<Result<BackupTold>> backup(std::string directory) override;
  awaitable<ReloadOutcome> reload() override;

 private:
  Result<void> join_cluster();
  Result<Recovered> recover_lanes();
  void start_committer(std::uint64_t first_journal_number);
  ShardSettings settings_of(const Config& config, std::uint16_t shard) const;
  ReloadOutcome read_again();
  bool load_files(const Config& next, TlsContexts& contexts, std::vector<std::string>& problems);
  Result<void> open_doors();
  [[noreturn]] static void end_process(Errc why);
  void answer(std::uint16_t shard, std::uint64_t connection, const Admission& admission);
  void ask_about(std::uint16_t shard, const Application& application, const AccessService& service);
  void judge(const AdmissionQueue::Waiting& waiting);
  void keep_house();
  void keep_clock();
  void watch_disk(bool (DiskWatch::*look)());
  void watch_memory();
  void tell_room();
  void flush_store();

  Config config_;
  std::mutex reload_mutex_, disk_mutex_, stop_mutex_;
  Config in_force_;  // As read, with what reloads have changed.
  std::function<ConfigOutcome()> reread_;
  std::function<void(bool)> reload_told_ = [](bool) {};
  const NodeVariation variation_;
  DiskWatch disk_;
  MemoryWatch memory_;
  SystemClock clock_;
  Instant started_;
  NodeStore store_;
  RuleBook rules_;
  SharedRoutes routes_;
  std::unique_ptr<NodeCluster> cluster_;         // Null: a node on its own.
  std::unique_ptr<LaneCarrier> carrier_;         // The same.
  std::optional<cluster::Directory> directory_;  // As it was at the start.
  MemberNumber member_ = 0;                      // Of this node.
  NodeGate gate_;
  std::unique_ptr<storage::Committer> committer_;
  std::unique_ptr<Pulse> pulse_, beat_;  // Of the shards, for the service and for the cluster.
  NodePressure pressure_{[this] { std::ranges::for_each(shards_, &Shard::give_turn); }};
  std::vector<std::unique_ptr<Shard>> shards_;
  std::unique_ptr<boost::asio::thread_pool> reader_, copier_;  // The second: for backups.
  std::unique_ptr<AdmissionQueue> slow_admissions_;
  AccessCaller access_caller_{clock_};
  std::unique_ptr<HttpServer> http_;
  std::atomic<bool> is_open_{false};  // The doors are, and http_ may be asked by other nodes.
  std::vector<OpenListener> listeners_;
  Listener bridge_listener_;  // Of their connections to us; no socket has it.
  Bridges bridges_{*this};
  Sinks sinks_{clock_, shards_};
  Sources sources_{clock_, shards_, pressure_};
  JournalKeeper journal_{clock_, store_, shards_};
  ConnectionDoor door_;
  std::thread housekeeper_;
  std::condition_variable stop_signal_;
  bool stopping_ = false;
};

}  // namespace naru::broker
