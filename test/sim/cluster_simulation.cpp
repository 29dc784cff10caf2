#include "test/sim/cluster_simulation.hpp"

#include <algorithm>
#include <cstdio>

#include "broker/session/leader/spool.hpp"
#include "broker/session/publish/publisher.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/tables/schema.hpp"
#include "test/sim/device_check.hpp"
#include "test/sim/stream_check.hpp"

namespace naru::test {

using broker::LaneId, broker::MemberNumber;

namespace {

constexpr Seconds cluster_rest_limit{3'600};
constexpr Seconds cluster_stuck_after{90};
constexpr Seconds cluster_quiet_time{16};  // Longer than the grace of wills and any retry.
constexpr Duration quick_sync = Millis{3}, slow_sync = Millis{50}, worn_sync = Millis{400};
constexpr std::int64_t drift_most = 1'000;  // Millionths: ten times a bad quartz.
// A run that lasts for minutes has longer steps and says less in each.
constexpr std::uint64_t step_most = 5'000, long_step_most = 30'000;
constexpr double calm_publish = 0.01;
constexpr double flush_chance = 0.02;  // Per node and step.

SimClock some_clock(Rng& rng, Millis wall_off) {
  SimClock clock;
  clock.ahead = Seconds{static_cast<std::int64_t>(rng.below(100'000))};
  clock.drift = static_cast<std::int64_t>(rng.below(2 * drift_most)) - drift_most;
  clock.wall_ahead = (rng.chance(0.5) ? 1 : -1) * wall_off.count();
  return clock;
}

// How often there is a new one, per step. Of the seed alone: the others go on as they were.
double some_commands(std::uint64_t seed) {
  Rng rng{~seed};
  return rng.chance(0.35) ? (rng.chance(0.2) ? 0.2 : 0.03) : 0;
}

}  // namespace

ClusterSimulation::ClusterSimulation(SimOptions options) : options_(options), rng_(options.seed) {
  weather_ = some_weather(rng_);
  weather_.has_default_expiry = has_default_expiry(options.seed);
  const bool is_drill = options.time != Duration{0};  // Which has every kind of fault.
  if (is_drill) weather_.publish = calm_publish;
  history_.settled_after = Seconds{60};
  history_.several_nodes = true;
  history_.is_replicated = options.is_replicated;
  move_ = rng_.chance(0.7) ? (rng_.chance(0.5) ? 0.02 : 0.002) : 0;
  const std::size_t nodes =
      options.nodes != 0 ? options.nodes : (options.is_replicated ? 3 : 2) + rng_.below(3);
  crash_ = rng_.chance(0.6) || is_drill ? 0.003 / static_cast<double>(nodes) : 0;
  hunts_ = rng_.chance(0.6);
  pause_ = rng_.chance(0.4) || is_drill ? 0.001 / static_cast<double>(nodes) : 0;
  full_ = rng_.chance(0.3) || is_drill ? 0.001 / static_cast<double>(nodes) : 0;
  const double commands = some_commands(options.seed);
  stores_telemetry_ = options.seed % 2 == 0;
  const bool is_set_wrong = rng_.chance(0.3) && commands == 0;
  if (is_set_wrong) history_.clocks_apart = 2 * wall_off_most + Seconds{1};
  std::vector<MemberNumber> members;
  std::vector<cluster::NodeAt> first;
  for (MemberNumber number = 1; number <= nodes; ++number) {
    members.push_back(number);
    first.emplace_back().node.bytes[0] = static_cast<std::uint8_t>(number);
  }
  cluster::ClusterId id;
  id.bytes[0] = 1;
  cluster::Directory directory = cluster::create_directory(id, "sim", first);
  if (options.seed % 5 != 0) directory.format_version = format_version_max;
  for (cluster::LanePlace& lane : directory.lanes) lane.home = members[rng_.below(nodes)];
  replicated_.has_wrong_walls = is_set_wrong;
  if (options.is_replicated) set_up_replication(directory);
  for (const MemberNumber number : members) {
    Member& member = *members_.emplace_back(std::make_unique<Member>());
    member.options.member = number;
    member.file.directory = directory;
    member.options.file = &member.file;
    member.options.shards = static_cast<std::uint16_t>(1 + rng_.below(2));
    if (stores_telemetry_) member.options.rules = telemetry_rules();
    if (has_devices(options.seed)) turn_devices_on(member.options);
    if (has_mappings(options.seed)) turn_mappings_on(member.options);
    if (weather_.has_default_expiry) turn_default_expiry_on(member.options);
    member.options.settings.planted = options.planted;
    member.options.settings.clears_kept = 2'000;
    if (options.seed % 3 == 0) member.options.settings.beat_ms = 100;
    member.options.clock =
        some_clock(rng_, is_set_wrong && rng_.chance(0.5) ? wall_off_most : Millis{});
    if (commands != 0)
      member.options.clock.drift = 0;  // What expires is judged to the millisecond.
    member.sync_time = rng_.chance(0.1) ? worn_sync : rng_.chance(0.3) ? slow_sync : quick_sync;
    if (options.is_replicated) tune_replica(member);
    start(member);
  }
  double stall = rng_.chance(0.7) || is_drill ? (rng_.chance(0.3) ? 0.01 : 0.001) : 0;
  if (replicated_.loses_disks || options.is_scripted) stall = pause_ = full_ = 0;
  const std::size_t numbers = nodes + (options.is_replicated ? spare_numbers : 0);
  network_ = std::make_unique<PeerNetwork>(numbers, options.is_replicated ? 2 * stall : stall,
                                           rng_.fork());
  for (std::size_t unused = nodes + 1; unused <= numbers; ++unused) {
    network_->set_unused(static_cast<MemberNumber>(unused), true);
  }
  const std::size_t clients =
      is_small() ? std::min<std::size_t>(options.clients, 24) : options.clients;
  clients_ = std::make_unique<SimClients>(clients, weather_, history_, rng_.fork());
  if (rng_.chance(0.5)) groups_ = std::make_unique<GroupLoad>(weather_, history_, rng_.fork());
  if (commands == 0) return;
  const SimDevice::Faults faults{weather_.cut, weather_.leave, weather_.partial};
  commands_ = std::make_unique<CommandLoad>(commands, faults, true, rng_.fork());
  if (has_mappings(options.seed)) commands_->use_mappings(faults);
  if (options.is_replicated) commands_->expect_failovers();
}

void ClusterSimulation::start(Member& member) {
  member.node = std::make_unique<SimNode>(member.disk, member.options, rng_.fork());
  member.node->start(now_);
  member.options.is_restored = false;
  if (member.node->recovered().unreadable != 0) fail("rows that cannot be read after a start");
  if (member.node->recovered().gaps != 0) fail("places in queues whose message is missing");
}

void ClusterSimulation::note(Event event) {
  Record record;
  record.at = now_;
  record.event = event;
  history_.add(record);
}

void ClusterSimulation::crash(Member& member) {
  const bool power = rng_.chance(0.5);
  note(power ? Event::broker_power_loss : Event::broker_crash);
  const SimNode* const node = member.node.get();
  member.node->crash(!power && member.full_until == Instant::never() && rng_.chance(0.7));
  if (power) {
    member.disk.power_loss(rng_.below(member.disk.unsynced() + 1));
    ++result_.power_losses;
  } else {
    member.disk.crash();
    ++result_.crashes;
  }
  clients_->on_broker_dead(now_, node);
  if (groups_) groups_->on_broker_dead(now_, node);
  if (commands_) commands_->on_broker_dead(now_, node);
  excuse_clean();
  network_->on_dead(member.options.member, now_);
  member.node.reset();
  member.disk.heal();
  member.full_until = Instant::never();
  member.paused_until = member.disk_stalled_until = member.disk_slow_until = {};
  member.down_until = now_ + Millis{static_cast<std::int64_t>(rng_.below(8'000))};
}

void ClusterSimulation::excuse_clean() {
  clients_->excuse_clean(now_);
  if (groups_) groups_->excuse_clean(now_);
}

// One fault does not keep the next one away: it comes sooner.
double ClusterSimulation::crash_rate(const Member& member) const {
  const bool is_whole =
      std::ranges::all_of(members_, [](const auto& each) { return each->node != nullptr; });
  if (is_whole) return crash_;
  for (std::uint16_t shard = 0; hunts_ && shard < member.node->shards(); ++shard) {
    if (member.node->shard(shard).lanes().spool().size() != 0) return crash_ * 100;
  }
  return crash_ * 5;
}

void ClusterSimulation::fill_disk(Member& member) {
  member.disk.fail_commits(Errc::no_space);
  member.full_until = now_ + Millis{static_cast<std::int64_t>(rng_.below(3'000))};
  ++result_.full_disks;
  if (rng_.chance(0.5)) member.node->set_room(false);  // Else the first commit finds out.
}

void ClusterSimulation::make_room(Member& member) {
  if (member.full_until == Instant::never()) return;
  member.full_until = Instant::never();
  member.disk.heal();
  member.node->set_room(false);  // As if it had been looked at between.
  member.node->set_room(true);
}

void ClusterSimulation::disturb() {
  for (const auto& member : members_) {
    if (member->node == nullptr) {
      if (now_ >= member->down_until) start(*member);
      continue;
    }
    if (rng_.chance(crash_rate(*member))) {
      crash(*member);
      continue;
    }
    if (now_ >= member->full_until) make_room(*member);
    if (rng_.chance(flush_chance) && is_nothing_in_doubt())
      result_.journal_drops += member->node->drop_journal(clients_->unanswered());
    if (member->full_until == Instant::never() && rng_.chance(full_)) fill_disk(*member);
    if (now_ < member->paused_until || !rng_.chance(pause_)) continue;
    pause(*member, now_ + Millis{static_cast<std::int64_t>(rng_.below(8'000))});
  }
}

void ClusterSimulation::pause(Member& member, Instant until) {
  member.paused_until = until;
  network_->pause(member.options.member, until);
  clients_->freeze(*member.node);
  if (groups_) groups_->freeze(*member.node);
  if (commands_) commands_->freeze(*member.node);
}

// Lanes to another node, wherever they are.
void ClusterSimulation::move_some() {
  const Member& from = *members_[rng_.below(members_.size())];
  const auto to = static_cast<MemberNumber>(1 + rng_.below(members_.size()));
  if (from.node == nullptr) return;
  std::vector<LaneId> lanes;
  const std::size_t most = 1 + rng_.below(100);
  for (LaneId lane = 0; lane < cluster::lane_count && lanes.size() < most; ++lane) {
    const bool is_there = from.file.directory.lanes[lane].home == from.options.member;
    if (is_there && rng_.chance(0.5)) lanes.push_back(lane);
  }
  if (!lanes.empty()) from.node->moves()->want(lanes, to);
}

void ClusterSimulation::note_moves() {
  for (const auto& member : members_) {
    const std::uint64_t number = member->file.directory.number;
    if (number <= directory_) continue;
    if (std::exchange(directory_, number) != 0) note(Event::lanes_moved);
  }
}

PeerNetwork::Nodes ClusterSimulation::nodes() const {
  PeerNetwork::Nodes nodes(network_->size());
  for (const auto& member : members_) nodes[member->options.member - 1u] = member->node.get();
  return nodes;
}

CommandLoad::Broker ClusterSimulation::broker() const {
  CommandLoad::Broker broker;
  const Member* newest = members_.front().get();
  for (const auto& member : members_) {
    const std::uint64_t number = member->file.directory.number;
    if (number > newest->file.directory.number) newest = member.get();
    if (member->node && now_ >= member->paused_until) broker.nodes.push_back(member->node.get());
  }
  broker.home = [this, newest, running = broker.nodes](LaneId lane) -> SimNode* {
    if (newest->file.directory.is_replicated()) {
      const auto leader = std::ranges::find_if(running, [this, lane](SimNode* node) {
        const auto& settings =
            node->shard(static_cast<std::uint16_t>(lane % node->shards())).settings();
        if (settings.leader_of(lane) != settings.place()) return false;
        // A deposed leader shows an old state until it notices.
        const std::uint32_t term = node->home_of(lane).lane(lane).log().term();
        return term ==
               (replicated_.terms_seen[lane] = std::max(replicated_.terms_seen[lane], term));
      });
      return leader == running.end() ? nullptr : *leader;
    }
    const Member& home = *members_[newest->file.directory.lanes[lane].home - 1u];
    if (!home.node || now_ < home.paused_until) return nullptr;
    const std::size_t shard = lane % home.node->shards();
    const broker::ShardSettings& settings =
        home.node->shard(static_cast<std::uint16_t>(shard)).settings();
    const bool is_given = !home.file.leads(home.options.member, lane);  // By an earlier run.
    return !is_given && settings.leader_of(lane) == settings.place() ? home.node.get() : nullptr;
  };
  return broker;
}

// Whoever cannot be reached stores nothing, as on a full disk.
bool ClusterSimulation::all_can_store() const {
  return network_->is_whole() && std::ranges::all_of(members_, [](const auto& each) {
           const bool refuses = each->node && each->node->refuses_writes();
           return each->full_until == Instant::never() && !refuses;
         });
}

// Until two nodes have met again, either takes the other for dead, and asks it nothing.
bool ClusterSimulation::all_are_met() const {
  return network_->is_whole() && std::ranges::all_of(members_, [](const auto& each) {
           return each->node != nullptr && each->node->shard(0).settings().cluster.is_whole;
         });
}

// After a restart, a node recognizes a resent message by its journal entry. Once a flush has
// dropped that entry, the message is stored twice, as the guide says. The checkers would report
// the duplicate, so flushes wait while a resend is pending, and spare the unanswered publishes.
bool ClusterSimulation::is_nothing_in_doubt() const {
  if (!all_are_met() || network_->stands_still(now_)) return false;
  for (const auto& member : members_) {
    for (std::uint16_t shard = 0; shard < member->node->shards(); ++shard) {
      if (member->node->shard(shard).lanes().spool().size() != 0) return false;
      if (member->node->shard(shard).publisher().router().has_resends()) return false;
    }
    // A row whose erasure is not committed yet is sent again after a restart.
    const Bytes spool = storage::spool_key(0, 0).substr(0, sizeof(LaneId));
    if (member->disk.scan(storage::Family::inbound, spool, storage::spool_key(0xffff, 0))->valid())
      return false;
  }
  return true;
}

void ClusterSimulation::step() {
  const bool is_long = options_.time != Duration{0} || replicated_.is_resting;
  const std::uint64_t most = is_long ? long_step_most : step_most;
  now_ =
      now_ + Duration{static_cast<std::int64_t>(1 + rng_.below(rng_.chance(0.1) ? 100'000 : most))};
  if (!calm_) disturb();
  if (options_.is_replicated) {
    disturb_replicas();
  } else if (!calm_ && rng_.chance(move_)) {
    move_some();
  }
  const std::size_t losses = network_->losses();
  network_->step(nodes(), now_);
  if (network_->losses() != losses) {
    note(Event::broker_crash);        // What was under way is gone, as where a node dies.
    if (crash_ != 0) excuse_clean();  // The record of missed messages may die with its node.
  }
  if (!all_are_met()) {
    clients_->excuse_subscribing(now_);
    if (groups_) groups_->excuse_subscribing(now_);
  }
  history_.note_disk(now_, all_can_store());
  options_.is_replicated ? note_leader_changes() : note_moves();  // Before clients feel it.
  std::vector<SimNode*> running;
  for (const auto& member : members_) {
    if (member->node && now_ >= member->paused_until) running.push_back(member->node.get());
  }
  clients_->step(running, now_);
  if (groups_) groups_->step(running, now_);
  if (commands_) commands_->step(broker(), now_);
  for (const auto& member : members_) {
    SimNode* const node = member->node.get();
    if (node == nullptr || now_ < member->paused_until) continue;
    for (std::uint16_t shard = 0; shard < node->shards(); ++shard) {
      if (calm_ || rng_.chance(0.8)) node->turn(shard, now_);
    }
    const Duration delay = now_ < member->disk_slow_until ? member->sync_delay : Duration{};
    if (now_ >= member->disk_stalled_until) node->step_committer(now_, member->sync_time, delay);
  }
  if (options_.is_replicated) note_leader_changes();
  if (commands_) commands_->hear(broker(), now_);
  check_ids();
  ++result_.steps;
  if (!options_.verbose) return;
  for (; printed_ < history_.records().size(); ++printed_) {
    std::printf("%s\n", history_.line(printed_).c_str());
  }
}

std::string ClusterSimulation::unsettled() const {
  std::string who = clients_->unsettled() + (groups_ ? groups_->unsettled() : "") +
                    (commands_ ? commands_->unsettled() : "");
  for (const auto& member : members_) {
    if (!member->node->idle()) who += " node " + std::to_string(member->options.member);
  }
  return who;
}

bool ClusterSimulation::rest(Duration quiet) {
  const Instant limit = now_ + cluster_rest_limit;
  Instant quiet_since = now_, last_event = now_;
  const auto events = [this] {
    return history_.records().size() + (commands_ ? commands_->history().size() : 0);
  };
  std::size_t seen = events();
  Instant count_replicas_at = now_;
  bool has_replicas = true;
  while (now_ < limit) {
    step();
    if (commands_) commands_->note_waiting(now_);
    // The links of a replicated cluster always carry heartbeats.
    const bool is_quiet = options_.is_replicated ? network_->is_whole() : network_->idle();
    if (options_.is_replicated && now_ >= count_replicas_at) {
      count_replicas_at = now_ + Millis{300};  // It costs as much as a hundred steps.
      has_replicas = missing_replicas().empty();
    }
    const bool resting = is_quiet && has_replicas && unsettled().empty();
    if (events() != seen) last_event = now_;
    if (!resting || last_event == now_) quiet_since = now_;
    replicated_.is_resting = options_.is_replicated && now_ - quiet_since > Seconds{1};
    if (now_ - last_event > cluster_stuck_after) return false;
    seen = events();
    if (now_ - quiet_since <= quiet) continue;
    if (!options_.is_replicated || missing_replicas().empty()) return true;
    quiet_since = now_;
  }
  return false;
}

void ClusterSimulation::settle() {
  calm_ = true;
  network_->calm();
  for (const auto& member : members_) {
    if (member->node == nullptr) start(*member);
    make_room(*member);
    member->disk_slow_until = {};
  }
  clients_->calm();
  if (groups_) groups_->calm(now_);
  if (commands_) commands_->calm();
  if (options_.is_replicated && options_.seed % 3 == 1) outlast_one_node();
  if (!rest(cluster_quiet_time)) {
    return fail("no rest:" + unsettled() + (options_.is_replicated ? missing_replicas() : ""));
  }
  clients_->note_drained(now_);
  if (groups_) groups_->note_drained(now_);
  clients_->add_reader();
  if (!rest(Seconds{1})) return fail("retained messages cannot be read");
  clients_->note_retained_read(now_);
}

// What a node had given away and not erased when it ended is gone soon after its next start.
void ClusterSimulation::clean_up() {
  for (const auto& member : members_) {
    if (member->file.moving.given || member->file.moving.taken) return;
    start(*member);
    for (int turn = 0; turn < 100; ++turn) {
      now_ = now_ + Millis{10};
      member->node->turn(0, now_);
      member->node->step_committer(now_, quick_sync);
    }
  }
}

SimResult ClusterSimulation::run() {
  const bool by_time = options_.time != Duration{0};
  while (by_time ? now_ < Instant{options_.time} : result_.steps < options_.steps) step();
  return finish();
}

SimResult ClusterSimulation::finish() {
  settle();
  for (const std::string& why : network_->violations()) fail(why);
  if (result_.failures.empty()) check_queues();
  if (result_.failures.empty()) check_retained();
  if (result_.failures.empty()) check_routes();
  if (result_.failures.empty() && options_.is_replicated) check_replicas();
  const Timeline timeline{history_};
  for (Violation& violation : check_all(timeline)) {
    fail(violation.checker + ": " + violation.text);
  }
  result_.summary = summarize(timeline);
  result_.hop_resets = network_->losses();
  if (groups_) result_.shared = groups_->received();
  result_.hash = history_.digest();
  check_ledger();
  if (!stores_telemetry_ || !result_.failures.empty()) return result_;
  if (options_.is_replicated) {
    check_replicated_stream(timeline);
  } else {
    clean_up();
    std::vector<const storage::KvStore*> stores;
    for (const auto& member : members_) stores.push_back(&member->disk);
    check_stream(stores, timeline);
  }
  return result_;
}

}  // namespace naru::test
