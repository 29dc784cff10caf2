// Lambdas and awaitables get a name before co_await: g++ 12 destroys such temporaries twice.

#include "broker/app/node/node_control.hpp"

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/async_result.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <nlohmann/json.hpp>

#include "broker/api/streams/stream_routes.hpp"
#include "broker/app/backup/cluster_backup.hpp"
#include "broker/app/store/backup.hpp"
#include "broker/app/store/backup_series.hpp"
#include "broker/app/store/node_id_text.hpp"
#include "storage/base/log.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

namespace asio = boost::asio;

namespace {

// How often a forwarded request checks that its HTTP client is still connected.
constexpr Millis abandon_check_interval{250};

// A request that was forwarded to another node. Used on shard 0.
struct ForwardedRequest {
  explicit ForwardedRequest(asio::io_context& context) : timer(context) {}

  asio::steady_timer timer;
  bool is_over = false;
  std::optional<passed::Response> response;  // Empty if that node was lost.
};

}  // namespace

// ---- other threads -----------------------------------------------------------------------------

awaitable<bool> NodeControl::wait_for(std::function<void(Finish)> begin) {
  auto initiate = [first = &shards_[0]->context(), &begin](auto handler) {
    auto shared = std::make_shared<decltype(handler)>(std::move(handler));
    begin([first, shared](bool value) {
      asio::post(*first, [shared, value] { std::move (*shared)(value); });
    });
  };
  co_return co_await asio::async_initiate<const asio::use_awaitable_t<>, void(bool)>(
      std::move(initiate), asio::use_awaitable);
}

awaitable<void> NodeControl::run_on(asio::thread_pool* pool, std::function<void()> work) {
  auto waiting = wait_for([pool, work = std::move(work)](const Finish& finish) {
    asio::post(*pool, [work, finish] {
      work();
      finish(true);
    });
  });
  co_await std::move(waiting);
}

awaitable<void> NodeControl::run(std::uint16_t shard, std::function<void(ShardCore&)> f) {
  auto waiting = wait_for([edge = shards_[shard].get(), f = std::move(f)](const Finish& finish) {
    edge->post([f, finish](ShardCore& core) {
      f(core);
      finish(true);
    });
  });
  co_await std::move(waiting);
}

awaitable<void> NodeControl::run_on_all(std::function<void(ShardCore&)> f) {
  for (std::uint16_t shard = 0; shard < shards(); ++shard) {
    auto running = run(shard, f);
    co_await std::move(running);
  }
}

awaitable<bool> NodeControl::commit(std::uint16_t shard,
                                    std::function<bool(ShardCore&, std::uint64_t)> f) {
  auto waiting = wait_for([edge = shards_[shard].get(), f = std::move(f)](const Finish& finish) {
    edge->post([edge, f, finish](ShardCore& core) {
      const std::uint64_t request = edge->expect_answer([finish](bool failed) { finish(!failed); });
      if (!f(core, request)) edge->answer_now(request);
    });
  });
  co_return co_await std::move(waiting);
}

awaitable<void> NodeControl::read(std::function<void(const storage::KvStore&)> f) {
  return run_on(node_.threads.reader.get(),
                [this, f = std::move(f)] { f(node_.membership.reader_of(node_.store)); });
}

// ---- this node ---------------------------------------------------------------------------------

awaitable<ReloadOutcome> NodeControl::reload() {
  auto outcome = std::make_shared<ReloadOutcome>();
  auto reloading =
      run_on(node_.threads.reader.get(), [this, outcome] { *outcome = reloader_.reload(); });
  co_await std::move(reloading);
  // The response promises that the reload is in effect, so wait until every shard has applied it.
  auto waiting = run_on_all([](ShardCore&) {});
  co_await std::move(waiting);
  co_return std::move(*outcome);
}

awaitable<Result<SinkTest>> NodeControl::test_sink(Bytes name) {
  auto outcome = std::make_shared<Result<SinkTest>>();
  auto testing = wait_for([this, outcome, name](const Finish& finish) {
    sinks_.test(name, [outcome, finish](Result<SinkTest> result) {
      *outcome = std::move(result);
      finish(true);
    });
  });
  co_await std::move(testing);
  co_return std::move(*outcome);
}

awaitable<Result<void>> NodeControl::check_definition(BytesView kind, Bytes name, Bytes json) {
  auto result = std::make_shared<Result<void>>();
  auto checking = run_on(node_.threads.reader.get(), [this, result, kind, name, json] {
    *result = reloader_.check_definition(kind, name, json);
  });
  co_await std::move(checking);
  co_return std::move(*result);
}

awaitable<std::vector<HostGrant>> NodeControl::sink_hosts() {
  auto hosts = std::make_shared<std::vector<HostGrant>>();
  auto reading = run_on(node_.threads.reader.get(),
                        [this, hosts] { *hosts = host_grants(reloader_.effective()); });
  co_await std::move(reading);
  co_return std::move(*hosts);
}

awaitable<bool> NodeControl::use_definitions(std::shared_ptr<const storage::Definitions> records) {
  // Publishes wait for the first definitions. A rule may have been enabled while this node was
  // down.
  const auto catalog = alerts();
  if (catalog && !catalog->is_confirmed &&
      !std::ranges::all_of(rules_.switches(), &storage::RuleSwitch::enabled)) {
    auto following = follow_rules(this);
    const bool is_current = co_await std::move(following);
    if (!is_current && replication()) co_return false;  // Only there must a peer be running.
  }
  auto rows = std::make_shared<storage::Batch>();
  auto applying = run_on(node_.threads.reader.get(),
                         [this, rows, records] { *rows = reloader_.use_definitions(*records); });
  co_await std::move(applying);
  if (!rows->empty()) {
    auto committing = commit(0, [rows](ShardCore& core, std::uint64_t request) {
      core.lanes().write_meta(*rows, request);
      return true;
    });
    const bool is_stored = co_await std::move(committing);
    if (!is_stored) reloader_.stored_definitions().on_commit_failed();
  }
  auto waiting = run_on_all([](ShardCore&) {});
  co_await std::move(waiting);
  co_return !reloader_.stored_definitions().must_rewrite();
}

// Switches run one at a time. The same switch can arrive twice, in a request and through
// follow_rules(), and neither caller may continue before it is in effect.
awaitable<std::optional<storage::RuleSwitch>> NodeControl::switch_rule(storage::RuleSwitch wanted) {
  if (std::exchange(is_switching_, true)) {
    auto waiting = wait_for([this](const Finish& finish) { waiting_switches_.push_back(finish); });
    co_await std::move(waiting);
  }
  auto committing = commit_switch(std::move(wanted));
  std::optional<storage::RuleSwitch> in_force = co_await std::move(committing);
  is_switching_ = !waiting_switches_.empty();
  if (is_switching_) {
    waiting_switches_.front()(true);
    waiting_switches_.pop_front();
  }
  co_return in_force;
}

awaitable<std::optional<storage::RuleSwitch>> NodeControl::commit_switch(
    storage::RuleSwitch wanted) {
  std::optional<RuleBook::Switches> switches = rules_.prepare_switch(wanted, wall());
  if (!switches) co_return wanted;
  const Bytes row = storage::encode_row(storage::RuleSwitchesRow{*switches});
  auto committing = commit(0, [row](ShardCore& core, std::uint64_t request) {
    core.lanes().put_meta(storage::rule_switches_key, row, request);
    return true;
  });
  const bool is_committed = co_await std::move(committing);
  if (!is_committed) co_return std::nullopt;
  // Not before the commit: other threads distribute the RuleBook's snapshots, and peers follow it.
  rules_.use(std::move(*switches));
  // Without a suspension, so that a request that sees the switch reaches each shard after it.
  post_to_all(shards_, [rules = rules_.snapshot()](ShardCore& core) { core.use_rules(rules); });
  log(Severity::notice, wanted.enabled ? "rule_enabled" : "rule_disabled", {{"rule", wanted.rule}});
  auto applying = run_on_all([](ShardCore&) {});
  co_await std::move(applying);
  co_return wanted;
}

// A cluster outlives each of its data directories, and may have members that read version 1 only.
std::uint32_t NodeControl::store_id() const {
  return node_.membership.cluster ? 0 : static_cast<std::uint32_t>(node_.store.node.node) | 1;
}

awaitable<StoreFacts> NodeControl::store_facts() {
  auto facts = std::make_shared<StoreFacts>();
  auto reading =
      run_on(node_.threads.reader.get(), [this, facts] { *facts = node_.gather_store(); });
  co_await std::move(reading);
  co_return std::move(*facts);
}

awaitable<Result<BackupTold>> NodeControl::backup(std::string directory) {
  auto result = std::make_shared<Result<BackupTold>>(BackupTold{});
  auto copying = run_on(node_.threads.copier.get(), [this, result, directory] {
    BackupFacts facts;
    facts.directory = directory;
    facts.node = node_id_text(node_.store.node.node);
    facts.version = NARU_VERSION;
    facts.taken_at = wall();
    if (const auto synced = node_.store.rows->sync_deferred(); !synced) {
      *result = synced.error();
      return;
    }
    const auto taken = take_backup(*node_.store.kv, node_.config, facts);
    if (taken) {
      *result = BackupTold{taken->directory, taken->taken_at, taken->files, taken->bytes};
    } else {
      if (taken.error().code == Errc::corrupt) node_.store.damage.request_search();
      *result = taken.error();
    }
  });
  co_await std::move(copying);
  co_return std::move(*result);
}

awaitable<Result<void>> NodeControl::run_file_work(std::function<Result<void>()> work) {
  auto result = std::make_shared<Result<void>>();
  auto running =
      run_on(node_.threads.copier.get(), [result, work = std::move(work)] { *result = work(); });
  co_await std::move(running);
  co_return std::move(*result);
}

awaitable<Result<BackupTold>> NodeControl::back_up_cluster(std::string directory) {
  ClusterBackup whole{*this, backup_source_, std::bind_front(&NodeControl::run_file_work, this)};
  auto taking = whole.take(std::move(directory));
  co_return co_await std::move(taking);
}

awaitable<Result<BackupTold>> NodeControl::back_up_in_series(std::string directory,
                                                             std::size_t keep, bool is_cluster) {
  const BackupSeries series =
      is_cluster ? BackupSeries::of_cluster(directory, node_.config.cluster.name)
                 : BackupSeries::of_node(directory, node_id_text(node_.store.node.node));
  const std::string path = series.next_path(wall()).string();
  auto taking = is_cluster ? back_up_cluster(path) : backup(path);
  Result<BackupTold> taken = co_await std::move(taking);
  if (!taken) co_return taken;
  auto told = std::make_shared<BackupTold>(std::move(*taken));
  auto adding = run_file_work([this, series, told, keep]() -> Result<void> {
    auto deleted = series.add({told->directory, told->taken_at}, keep);
    backups_.scan(told->taken_at);
    if (!deleted) return deleted.error();
    told->deleted = std::move(*deleted);
    return {};
  });
  const Result<void> added = co_await std::move(adding);
  if (added) co_return std::move(*told);
  co_return Error{Errc::io,
                  "the backup " + path +
                      " is complete, but older ones were not all deleted: " + added.error().text};
}

awaitable<HttpResponse> NodeControl::answer_backup_step(Bytes body) {
  return backup_source_.answer_step(std::move(body));
}

// ---- other nodes -------------------------------------------------------------------------------

void NodeControl::give_up_member(std::uint16_t number, bool is_forced) {
  if (node_.membership.cluster) node_.membership.cluster->give_up(number, is_forced);
}

void NodeControl::begin_replication() {
  if (node_.membership.cluster) node_.membership.cluster->begin_replication();
}

LaneControl* NodeControl::lanes() { return node_.membership.lanes(); }

std::uint16_t NodeControl::leader_of(LaneId lane) const {
  if (!node_.membership.cluster) return 0;
  const auto& replication = node_.membership.replication;
  const MemberNumber leader =
      replication ? replication->leader_of(lane) : node_.membership.cluster->home_of(lane);
  if (leader == 0) return no_leader;
  return leader == node_.membership.member ? MemberNumber{0} : leader;
}

awaitable<std::optional<HttpResponse>> NodeControl::pass_on(std::uint16_t home,
                                                            HttpRequest request) {
  asio::io_context& first = shards_[0]->context();
  const auto forwarded = std::make_shared<ForwardedRequest>(first);
  NodeCalls::Told on_response = [&first, weak = std::weak_ptr{forwarded}](auto response) {
    asio::post(first, [weak, response = std::move(response)]() mutable {
      const auto waiting = weak.lock();
      if (!waiting) return;
      waiting->is_over = true;
      waiting->response = std::move(response);
      waiting->timer.cancel();
    });
  };
  node_.membership.cluster->ask(home, {0, request.method, request.target, std::move(request.body)},
                                std::move(on_response));
  while (!forwarded->is_over && !request.abandoned()) {
    forwarded->timer.expires_after(abandon_check_interval);
    auto woken = co_await forwarded->timer.async_wait(asio::as_tuple(asio::use_awaitable));
    static_cast<void>(woken);
  }
  std::optional<passed::Response> response = std::move(forwarded->response);
  if (!response) co_return std::nullopt;
  co_return HttpResponse{response->status, std::move(response->body), std::move(response->allow),
                         std::move(response->type)};
}

}  // namespace naru::broker
