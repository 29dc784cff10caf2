#include "broker/app/housekeeping/housekeeper.hpp"

#include <algorithm>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>

#include "broker/api/streams/stream_routes.hpp"
#include "broker/app/membership/damage_repair.hpp"
#include "broker/app/pipeline/left_event_streams.hpp"
#include "broker/app/reload/reloader.hpp"
#include "broker/app/store/node_retention.hpp"
#include "broker/app/store/scrubber.hpp"
#include "broker/app/store/space_keeper.hpp"
#include "broker/app/store/store_verifier.hpp"
#include "broker/app/watch/early_trim.hpp"
#include "broker/services/clients/flapping_clients.hpp"
#include "broker/services/services.hpp"
#include "broker/services/streams/stream_bytes.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace {

constexpr Seconds round_interval{1};
constexpr std::uint64_t definition_wait_rounds = 5;
constexpr std::uint64_t rule_sync_rounds = 5, rule_watch_rounds = 5;
constexpr std::uint64_t settings_check_rounds = 2;
constexpr std::uint64_t certificate_check_rounds = 2, flapping_watch_rounds = 2;
constexpr std::uint64_t backup_scan_rounds = 60;
constexpr std::uint64_t journal_trim_rounds = 30;
constexpr std::uint64_t full_disk_trim_rounds = 2;

// One node with the wrong retention in its file must not delete the cluster's records.
std::vector<StreamRetention> undisputed(std::vector<StreamRetention> streams,
                                        const ClusterMembership& membership) {
  if (!membership.settings) return streams;
  const std::vector<MemberFacts> members = membership.members();
  std::erase_if(streams, [&](const StreamRetention& each) {
    return membership.settings->is_disputed("stream " + each.stream, members);
  });
  return streams;
}

awaitable<void> watch_rules(Control* control, RuleWatch* watch, Instant now) {
  const std::vector<RuleTotals> rules = co_await ask_rules(control);
  watch->update(rules, now);
}

awaitable<void> watch_flapping(Control* control, FlappingWatch* watch, Services* services) {
  std::vector<FlappingClient> clients = co_await ask_flapping(control);
  watch->update(clients);
  services->keep_records(std::move(clients));
}

}  // namespace

void Housekeeper::start() {
  if (NodeReplication* const replication = membership_.replication.get()) {
    journal_.ask_instead(
        [replication](auto then) { replication->ask_journal_need(std::move(then)); });
  }
  clock_shards_ = {[this](const ClockKeeper::Work& work) { post_to_all(shards_, work); },
                   [this](const ClockKeeper::Work& work) { shards_[0]->post(work); }};
  signals_.has_new_lead = membership_.cluster != nullptr;
  wall_lead_ = wall_lead();
  clock_.watch_leads([this] {
    const std::lock_guard lock{mutex_};
    signals_.has_new_lead = true;
    stop_signal_.notify_all();
  });
  thread_ = std::thread([this] { run(); });
}

void Housekeeper::stop() {
  clock_.watch_leads({});
  {
    const std::lock_guard lock{mutex_};
    signals_.is_stopping = true;
  }
  stop_signal_.notify_all();
  if (thread_.joinable()) thread_.join();
}

void Housekeeper::on_shard_turn(Instant now) {
  if (now < memory_check_due_.load(std::memory_order_relaxed)) return;
  memory_check_due_ = Instant::never();
  {
    const std::lock_guard lock{mutex_};
    signals_.wants_memory_check = true;
  }
  stop_signal_.notify_all();
}

void Housekeeper::run() {
  Scrubber::PurgeLogs purge_logs;
  if (NodeReplication* const replication = membership_.replication.get())
    purge_logs = [replication](auto then) { replication->purge_logs(std::move(then)); };
  // It ends after the scrubber, whose compaction it may be waiting for.
  SpaceKeeper space_keeper{clock_.system(), *store_.kv, *store_.rows};
  Scrubber scrubber{clock_.system(), store_, membership_.cluster != nullptr, std::move(purge_logs)};
  LeftEventStreams left_streams{config_, *store_.rows, shards_, rules_};
  const auto ask_bytes = [this](Bytes stream, LaneSet lanes, auto then) {
    boost::asio::co_spawn(
        shards_[0]->context(), ask_stream_bytes(&control_, std::move(stream), lanes),
        [then = std::move(then)](const std::exception_ptr&, std::uint64_t bytes) { then(bytes); });
  };
  NodeRetention retention{shards_, membership_.reader_of(store_), ask_bytes};
  StoreVerifier verifier{clock_.system(), store_, config_.store_verify_interval};
  DamageRepair repair{config_, store_, membership_};
  EarlyTrim early_trim{shards_[0]->context(), control_, store_};
  std::uint64_t round = 0;
  Instant next = clock_.now() + round_interval;
  while (true) {
    const MemoryWatch& memory = resources_.memory();
    const Instant now = clock_.now();
    memory_check_due_ = now + memory.look_every();
    const Duration pause = memory.is_high() ? memory.look_every() : next - now;
    std::unique_lock lock{mutex_};
    stop_signal_.wait_for(lock, pause, [this] {
      return signals_.is_stopping || signals_.has_new_lead || signals_.wants_memory_check;
    });
    signals_.wants_memory_check = false;
    memory_check_due_ = Instant::never();
    if (signals_.is_stopping) return;
    const bool has_new_lead = std::exchange(signals_.has_new_lead, false);
    lock.unlock();
    resources_.check_memory();
    if (has_new_lead) store_clock_trust(round);  // Without it, an absence would not be counted.
    if (clock_.now() < next) continue;
    next = clock_.now() + round_interval;
    do_round(++round);
    // A node that has been away may not know every sink yet.
    const auto streams = status_.sinks.is_waiting() ? std::vector<StreamRetention>{}
                                                    : undisputed(rules_.retentions(), membership_);
    retention.tick(streams, store_.clock, clock_.store_now());
    if (!config_.cluster.witness) {  // It stores no records, so deleting them cannot help it.
      resources_.relief().tick({shards_[0]->context(), control_, streams,
                                std::min(space_keeper.freed_through(), journal_.swept_through()),
                                clock_.store_now()});
    }
    left_streams.tick(round);
    scrubber.tick();
    const bool is_short = resources_.relief().is_short();
    trim_journal(round, is_short);
    if (is_short && membership_.replication) early_trim.tick();
    space_keeper.tick(is_short);
    verifier.tick();
    repair.tick();
  }
}

void Housekeeper::do_round(std::uint64_t round) {
  store_clock(round);
  store_clock_trust(round);
  watch_clock(round);
  const bool has_waited =
      round == definition_wait_rounds && rules_.end_wait(RuleBook::Wait::briefly);
  if (rules_.refresh() || has_waited) {
    post_to_all(shards_, [rules = rules_.snapshot()](ShardCore& core) { core.use_rules(rules); });
  }
  resources_.check_disk();
  resources_.outlook().tick(shards_[0]->context(), control_, membership_.replication != nullptr,
                            clock_.now());
  resources_.meter().sample(clock_.now(), threads_.committer->stats().commit_times);
  store_.log_guard.check(*store_.kv);
  key_sets_.tick();
  if (round % backup_scan_rounds == 1) status_.backup_watch.request_scan(clock_.wall());
  if (round % certificate_check_rounds == 0) reloader_.check_certificates();
  if (!config_.cluster.name.empty() && round % rule_sync_rounds == 1) {
    boost::asio::co_spawn(shards_[0]->context(), follow_rules(&control_), boost::asio::detached);
  }
  if (round % rule_watch_rounds == 0) {
    boost::asio::co_spawn(shards_[0]->context(),
                          watch_rules(&control_, &status_.rule_watch, clock_.now()),
                          boost::asio::detached);
  }
  if (round % flapping_watch_rounds == 0) {
    boost::asio::co_spawn(shards_[0]->context(),
                          watch_flapping(&control_, &status_.flapping_watch, &services_),
                          boost::asio::detached);
  }
  if (membership_.settings && round % settings_check_rounds == 1) {
    boost::asio::co_spawn(shards_[0]->context(), membership_.settings->compare(&control_),
                          boost::asio::detached);
  }
  if (membership_.cluster) {
    boost::asio::co_spawn(shards_[0]->context(), membership_.format->advance(&control_),
                          boost::asio::detached);
  }
}

void Housekeeper::trim_journal(std::uint64_t round, bool is_short) {
  const bool is_pressed = is_short || !resources_.disk().room().sessions;
  if (round % (is_pressed ? full_disk_trim_rounds : journal_trim_rounds) == 0) {
    // A flush frees the write-ahead log, and leaves out the rows that are no longer needed.
    const auto flushed = is_pressed ? store_.kv->flush() : Result<void>{};
    if (!flushed && flush_lines_.ask("", clock_.now()).pass)
      log(Severity::warning, "store_not_flushed", {{"reason", flushed.error().text}});
    journal_.trim(is_pressed);
  }
  journal_.sweep();
}

ClockKeeper::Round Housekeeper::read_clocks(std::uint64_t round) const {
  return {.number = round,
          .store_now = clock_.store_now(),
          .wall = clock_.wall(),
          .is_synchronized = is_clock_synchronised(),
          .is_doubted = clock_.is_doubted(),
          .is_replicated = membership_.replication != nullptr,
          .spares_disk = config_.profile == Profile::pi};
}

void Housekeeper::watch_clock(std::uint64_t round) {
  const std::int64_t offset = clock_.own_offset();
  const bool is_off = std::abs(offset) > clock_offset_max;
  if (std::exchange(is_clock_off_, is_off) != is_off) {
    log(is_off ? Severity::warning : Severity::notice, "clock_offset", {{"ahead_ms", offset}});
  }
  const ClockKeeper::Trust trust = store_.clock_keeper.end_doubts(read_clocks(round));
  if (trust == ClockKeeper::Trust::unchanged) return;
  clock_.tick();  // The cluster's time must follow the synchronized clock first.
  if (trust == ClockKeeper::Trust::synchronized)
    store_.boots.date_boot(clock_.store_now(), clock_.wall());
  log(Severity::notice, "clock_trusted",
      {{"held_commands", store_.clock_keeper.held_commands().load()}});
  ClockKeeper::release_commands(clock_shards_);
}

void Housekeeper::store_clock_trust(std::uint64_t round) {
  store_.clock_keeper.store_trust(read_clocks(round), clock_.peers_hold_commands(), clock_.leads(),
                                  clock_shards_);
}

// A step shows against the monotonic clock. Store time also leaps, when downtime is counted.
Duration Housekeeper::wall_lead() const {
  const Clock& system = clock_.system();
  return Millis{static_cast<std::int64_t>(system.wall())} - system.now().since_start;
}

void Housekeeper::store_clock(std::uint64_t round) {
  constexpr Seconds step_min{1};
  const Duration step = wall_lead() - wall_lead_;
  wall_lead_ += step;
  store_.clock_keeper.store_clock(read_clocks(round), clock_shards_);
  if (std::chrono::abs(step) > step_min)
    log(Severity::notice, "clock_set", {{"by_s", std::chrono::round<Seconds>(step).count()}});
}

}  // namespace naru::broker
