// test/sim/fleet/server.cpp
#include "test/sim/fleet/server.hpp"

#include "broker/calls/node_health.hpp"
#include "test/sim/fleet/world.hpp"

namespace naru::test {

void Server::start() {
  world.trace(name, " starts");
  ++run_;
  node_ = std::make_unique<SimNode>(disk, options, rng_.fork());
  node_->start(world.now());
  options.is_restored = options.holds_commands = false;
  api_ = std::make_unique<SimControl>(*this, rng_.fork());
  if (node_->recovered().unreadable != 0) world.fail(name + " cannot read some of its rows");
  if (node_->recovered().gaps != 0) world.fail(name + " lacks messages of its queues");
  for (const auto& part : world.parts()) part->on_start(*this);
}

void Server::stop(Stop how, Millis downtime) {
  down_until_ = world.wall() + static_cast<WallMillis>(downtime.count());
  const bool is_power_loss = how == Stop::power_loss;
  if (is_power_loss) machine.booted_at = 0;
  if (!node_) return;
  const char* const kind = is_power_loss        ? "power losses"
                           : how == Stop::clean ? "stops"
                                                : "crashes";
  world.trace(name,
              is_power_loss        ? " loses power"
              : how == Stop::clean ? " stops"
                                   : " crashes",
              " for ", downtime.count(), " ms");
  world.count(kind);
  if (how == Stop::clean) node_->stop(world.now());
  for (const auto& part : world.parts()) part->on_stop(*this);
  node_->crash(false);
  is_power_loss ? disk.power_loss(rng_.below(disk.unsynced() + 1)) : disk.crash();
  if (options.member != 0) world.network()->on_dead(options.member, world.now());
  node_.reset();
  std::exchange(api_, nullptr)->fail_requests();
  hang_ups_.clear();
  disk.heal();
  is_disk_full_ = false;
  paused_until_ = {};
}

void Server::pause(Millis time) {
  world.trace(name, " pauses for ", time.count(), " ms");
  world.count("pauses");
  paused_until_ = world.now() + time;
  if (options.member != 0) world.network()->pause(options.member, paused_until_);
}

void Server::fill_disk() {
  world.trace(name, "'s disk is full");
  world.count("full disks");
  is_disk_full_ = true;
  disk.fail_commits(Errc::no_space);
  if (rng_.chance(0.5)) node_->set_room(false);  // Otherwise the first commit finds out.
}

void Server::make_room() {
  if (!std::exchange(is_disk_full_, false)) return;
  world.trace(name, "'s disk has room");
  disk.heal();
  node_->set_room(false);
  node_->set_room(true);
}

void Server::end_faults() {
  down_until_ = 0;
  make_room();
}

bool Server::is_running() const { return node_ != nullptr && world.now() >= paused_until_; }

broker::NodeFacts Server::own_facts() const {
  broker::NodeFacts facts;
  facts.id = name;
  facts.store_time = api_->store_now();
  facts.room = {!is_disk_full_, !is_disk_full_, !is_disk_full_};
  for (const broker::StreamConfig& each : streams) {
    facts.streams.push_back(
        {each.name, static_cast<std::uint64_t>(each.retention / Seconds{1}), each.retention_bytes});
  }
  if (is_disk_full_) facts.own_problems.emplace_back("the disk is full");
  for (const auto& part : world.parts()) part->add_facts(*this, facts);
  return facts;
}

// Real nodes ask each other for their own problems every few seconds.
broker::NodeFacts Server::facts() const {
  std::vector<broker::MemberFacts> members = api_->members();
  for (broker::MemberFacts& member : members) {
    const Server& peer = world.server_of(member.number);
    if (&peer == this || !member.linked || !peer.node_) continue;
    broker::NodeFacts theirs = peer.own_facts();
    broker::judge_health(theirs, peer.api_->wall(), {}, {});
    member.details.problems = std::move(theirs.own_problems);
  }
  broker::NodeFacts facts = own_facts();
  broker::judge_health(facts, api_->wall(), members, api_->replication());
  return facts;
}

void Server::step() {
  if (!node_ && !is_kept_down && world.wall() >= down_until_) start();
  if (!is_running()) return;
  while (!hang_ups_.empty() && hang_ups_.begin()->first <= world.wall())
    node_->hang_up(hang_ups_.extract(hang_ups_.begin()).mapped());
  if (world.is_round()) node_->keep_clock(world.now());
  for (std::uint16_t shard = 0; shard < node_->shards(); ++shard) {
    if (world.has_skipped() || rng_.chance(0.9)) node_->turn(shard, world.now());
  }
  node_->step_committer(world.now(), sync_time);
  api_->poll();
}

bool Server::is_busy() const {
  if (!node_) return false;
  // A replica retries its write until the disk has room, which can take hours.
  const bool waits_for_room = is_disk_full_ && node_->replication() != nullptr;
  return !is_running() || (!node_->idle() && !waits_for_room) || api_->is_busy();
}

WallMillis Server::next_event() const {
  if (!node_) return is_kept_down ? no_event : down_until_;
  return hang_ups_.empty() ? no_event : hang_ups_.begin()->first;
}

void Server::skip(Millis time) {
  options.clock.skipped += time;
  if (node_) node_->skip(time);
}

}  // namespace naru::test
