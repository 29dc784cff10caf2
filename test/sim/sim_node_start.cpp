// test/sim/sim_node_start.cpp
//
// Starts and stops a SimNode, and keeps its clock. The cores of broker/start make the decisions, in
// the order in which Node and Housekeeper call them.
#include <algorithm>

#include "broker/session/front/front.hpp"
#include "broker/start/lane_start.hpp"
#include "storage/base/check.hpp"
#include "storage/tables/schema.hpp"
#include "test/sim/sim_node.hpp"

namespace naru::test {

using namespace broker;  // NOLINT: the cores are the vocabulary of this file.

// ---- the start ---------------------------------------------------------------------------------

void SimNode::start(Instant at) {
  now_ = options_.clock.local(at);
  storage::PackingStore look{disk_};
  NARU_CHECK(look.load().has_value() && store_.erasures.load(look).has_value());
  const bool is_replicated = options_.file != nullptr && options_.file->directory.is_replicated();
  decide(look, is_replicated);
  if (options_.member != 0) start_peers();
  create_shards();
  if (options_.file != nullptr) set_terms();
  if (is_replicated) make_replication(run_.node.incarnation);
  recover_lanes(look);
  open_store();
  if (options_.file != nullptr && !replication_) make_moves(run_.node.node, run_.node.incarnation);
  start_shards();
  if (options_.member != 0) serve_peers();
}

void SimNode::decide(const storage::KvStore& look, bool is_replicated) {
  constexpr std::uint64_t node_id = 0x5eed;  // The member number follows it.
  const std::uint64_t replaced =
      options_.machine != nullptr ? options_.machine->replaced_stores : 0;
  StoredRuns stored = read_stored_runs(look, (node_id + replaced) << 16 | options_.member).value();
  const StoreMillis true_time = store_now(now_) + skipped();
  if (stored.time.wall == 0) stored.time.store = true_time;
  StoreMarks marks{.is_restored = options_.is_restored};
  if (options_.machine != nullptr) marks.refused_until = options_.machine->refused_until;
  run_ = decide_start(marks, {system_wall(now_), is_clock_synchronized()},
                      {.has_replicas = is_replicated, .planted = options_.settings.planted},
                      std::move(stored));
  clocks_.lost = true_time - run_.last_run.resumes_at;
  if (is_replicated) run_.node.is_replica = true;
  run_.node.raise_format(options_.file != nullptr ? options_.file->directory.format_version
                                                  : options_.settings.cluster.format_version);
  run_.first_rows.put(storage::Family::meta, storage::node_key, storage::encode_row(run_.node));
}

void SimNode::create_shards() {
  for (std::size_t i = 0; i < options_.rules.size(); ++i) {
    for (const Bytes& filter : options_.rules[i].from) {
      routes_.add(filter, {i, 0, 0, Route::Kind::rule, 2});
    }
  }
  const auto rules = std::make_shared<const RuleSet>(options_.rules);
  for (std::uint16_t shard = 0; shard < options_.shards; ++shard) {
    ShardSettings settings = options_.settings;
    settings.rules.rules = rules;
    settings.page_store = &page_store_;
    describe_run(run_.node, run_.last_run, settings);
    settings.shard = shard;
    settings.shards = options_.shards;
    if (options_.member != 0)
      settings.cluster =
          first_view(options_.file->directory, id_of(options_.member), options_.shards);
    shards_.push_back(std::make_unique<ShardCore>(std::move(settings), routes_, gate_,
                                                  options_.rules, rng_.fork()));
    shards_.back()->encode_hops = options_.encode_hops;
  }
}

bool SimNode::leads(LaneId lane) const {
  return options_.member == 0 || options_.file->leads(options_.member, lane);
}

void SimNode::recover_lanes(const storage::KvStore& look) {
  RecoveringNode node{
      .shards = {},
      .routes = routes_,
      .horizon = horizon_,
      .leads = [this](LaneId lane) { return leads(lane); },
      .replicas = replication_ ? &replication_->recovery() : nullptr,
      .is_only_member = options_.file != nullptr && options_.file->directory.members.size() == 1,
      .hold_request = options_.holds_commands ? "hold_commands" : ""};
  for (const auto& shard : shards_) node.shards.push_back(&*shard);
  recovered_ =
      broker::recover_lanes(look, node, run_.node, run_.last_run, wall(now_), run_.first_rows)
          .value()
          .counts;
}

void SimNode::open_store() {
  const std::size_t tail_bytes = options_.machine != nullptr ? options_.machine->tail_bytes : 0;
  store_.layers = open_store_layers(disk_, tail_bytes, store_.erasures, run_.first_rows).value();
  horizon_.begin();
  const std::size_t sources = options_.shards + (options_.file != nullptr ? 1u : 0u);
  committer_.emplace(disk_, recovered_.next_journal_number, sources, rng_.fork());
  if (options_.machine != nullptr) {
    committer_->write_through(*store_.layers.erasing, [this](storage::Batch& batch) {
      clock_keeper_.add_time(batch, own_store(now_), wall(now_));
    });
  }
  if (replication_) {
    store_.replica_rows =
        std::make_unique<ReplicaReader>(disk_, replication_->recovery().context.tails);
    store_.replica_reader = std::make_unique<ErasingStore>(*store_.replica_rows, store_.erasures);
  } else if (options_.machine == nullptr) {
    start_followers();
  }
}

void SimNode::start_followers() {
  storage::Horizon unused;
  FilterIndex ignored;
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) followers_.emplace_back(lane);
  const RecoveryTarget copy{[&](LaneId lane) -> LaneState& { return followers_[lane]; },
                            [](BytesView, std::uint64_t, const storage::MessageRef&) {}, ignored,
                            unused, [this](LaneId lane) { return leads(lane); }};
  NARU_CHECK(recover(rows(), copy).has_value());
  for (const auto& shard : shards_) {
    shard->lanes().on_applied = [this](const storage::Record& record) { follow(record); };
  }
}

WallMillis SimNode::begin_boot_history() {
  SimMachine& machine = *options_.machine;
  const StoreMillis true_time = store_now(now_) + skipped();
  if (machine.booted_at == 0) machine.booted_at = true_time;
  const LastRun& last = run_.last_run;
  const WallMillis doubted_until = boots_.begin(
      machine.boot_rows,
      {std::to_string(machine.booted_at), static_cast<std::int64_t>(true_time - machine.booted_at)},
      {shards_[0]->settings().can_be_gateway() ? run_.node.incarnation : 0, own_store(now_),
       last.store_until, system_wall(now_), last.until, is_clock_synchronized()});
  machine.boot_rows = boots_.rows();
  return doubted_until;
}

void SimNode::start_shards() {
  const auto store_time_of = [this](WallMillis received_at) {
    return storage::latest_store_time(run_.clock, received_at, own_store(now_));
  };
  if (replication_) replication_->recovery().date_streams(store_time_of);
  const ShardStart start{
      .last = run_.last_run,
      .is_clock_doubted = is_clock_doubted(),
      .boots_doubt_until = options_.machine != nullptr ? begin_boot_history() : 0,
      .store_time_of = store_time_of,
      .held_commands = &clock_keeper_.held_commands(),
      .missed = &clocks_.missed};
  for (const auto& shard : shards_) start_shard(*shard, start, now_, own_store(now_), wall(now_));
}

// ---- the stop ----------------------------------------------------------------------------------

void SimNode::stop(Instant at) {
  constexpr std::int64_t turns_max = 100;
  for (SimMail& box : boxes_) {
    box.posted.emplace_back([](ShardCore& core) {
      core.front().shut_down();
      core.lanes().mark_streams();
      core.lanes().save_sent();
    });
  }
  // No time passes for the shards, and each sync of the disk has ended by the next turn.
  for (std::int64_t turns = 1; turns <= turns_max && !idle(); ++turns) {
    for (std::uint16_t shard = 0; shard < options_.shards; ++shard) turn(shard, at);
    step_committer(at + Seconds{turns}, {});
  }
  const bool is_clean =
      std::ranges::all_of(shards_, [](const auto& shard) { return shard->lanes().is_saved(); });
  const storage::Batch last_rows =
      clock_keeper_.rows_of_stop(run_.node.incarnation, is_clean, own_store(now_), wall(now_));
  static_cast<void>(disk_.commit(last_rows, storage::Durability::synced));  // It may be full.
}

// ---- the clock ---------------------------------------------------------------------------------

bool SimNode::is_clock_synchronized() const {
  return options_.machine == nullptr || options_.machine->is_clock_synchronized;
}

bool SimNode::is_clock_doubted() const {
  return trust_in_clock(run_.last_run, is_clock_synchronized(), clocks_.is_accepted) ==
         ClockTrust::doubted;
}

void SimNode::date_boot(WallMillis wall) {
  if (boots_.date_boot(own_store(now_), wall)) options_.machine->boot_rows = boots_.rows();
}

void SimNode::keep_clock(Instant at) {
  set_time(at);
  const ClockKeeper::Shards shards{[this](const ClockKeeper::Work& work) {
                                     for (SimMail& box : boxes_) box.posted.push_back(work);
                                   },
                                   [this](const ClockKeeper::Work& work) { post(0, work); }};
  const ClockKeeper::Round round{.number = ++clocks_.rounds,
                                 .store_now = own_store(now_),
                                 .wall = wall(now_),
                                 .is_synchronized = is_clock_synchronized(),
                                 .is_doubted = is_clock_doubted(),
                                 .is_replicated = replication_ != nullptr};
  clock_keeper_.store_clock(round, shards);
  clock_keeper_.store_trust(round, false, {}, shards);
  const ClockKeeper::Trust trust = clock_keeper_.end_doubts(round);
  if (trust == ClockKeeper::Trust::synchronized) date_boot(round.wall);
  if (trust != ClockKeeper::Trust::unchanged) ClockKeeper::release_commands(shards);
}

}  // namespace naru::test
