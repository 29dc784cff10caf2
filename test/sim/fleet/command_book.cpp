// test/sim/fleet/command_book.cpp
#include "test/sim/fleet/command_book.hpp"

#include <charconv>

namespace naru::test {
namespace {

// Covers a commit, the hops between nodes, and a wire that delivers a packet in several pieces.
constexpr WallMillis usual_transit_max = 2'000;
// After a longer stall, the nodes have given up their link, or the client its connection.
constexpr WallMillis stall_max = 30'000;
constexpr WallMillis bridge_answer_max = 5'000;  // pi-in-a-car.md, "Commands".

}  // namespace

SentCommand* CommandBook::find(const CommandTarget& target, BytesView id) {
  std::size_t number = commands.size();
  if (!id.empty()) std::from_chars(id.data() + 1, id.data() + id.size(), number);
  if (number >= commands.size()) return nullptr;
  SentCommand& command = commands[number];
  return command.id == id && &command.target == &target ? &command : nullptr;
}

void CommandBook::note_machines() {
  const WallMillis now = world.wall();
  bool is_stalled = world.network() != nullptr && world.network()->stands_still(world.now());
  bool is_broken = false;
  for (const auto& server : world.machines()) {
    is_stalled = is_stalled || (server->node() != nullptr && !server->is_running());
    is_broken = is_broken || server->node() == nullptr || server->is_disk_full();
  }
  // A fault of the previous step has lasted until this one.
  if (is_stalled && !is_stalled_) stalls_.push_back({now, now});
  if (std::exchange(is_stalled_, is_stalled)) stalls_.back().to = now;
  while (stalls_.size() > 1 && stalls_.front().to + stall_max < now) stalls_.pop_front();
  if (std::exchange(is_troubled_, is_stalled || is_broken) || is_troubled_) troubled_at_ = now;
}

void CommandBook::step() {
  note_machines();
  while (next_event() <= world.wall()) agenda_.extract(agenda_.begin()).mapped()();
}

WallMillis CommandBook::transit_max(const CommandTarget& target) const {
  WallMillis time = usual_transit_max;
  if (target.route == CommandTarget::Route::bridge) time += bridge_answer_max;
  const WallMillis since = world.wall() - stall_max;
  for (const TimeSpan& stall : stalls_)
    time += std::max(stall.to, since) - std::max(stall.from, since);
  return time;
}

WallMillis CommandBook::clock_lag() const {
  const std::int64_t ahead = world.servers().front()->options.clock.wall_ahead;
  const auto lag = static_cast<WallMillis>(std::max<std::int64_t>(-ahead, 0));
  // A node notices a step of its clock within a second.
  return world.wall() <= started_at + 2'000 ? std::max(lag, lag_at_start) : lag;
}

bool CommandBook::is_undone(TimeSpan time) const {
  return std::ranges::any_of(world.events.restores, [time](const DataEvents::Restore& each) {
    return time.overlaps({each.backup_at, each.restored_at});
  });
}

bool CommandBook::may_be_erased(const SentCommand& command) const {
  return std::ranges::any_of(world.events.erasures, [&command](const DataEvents::Erasure& each) {
    return each.car == command.target.car && each.ended_at >= command.posted_at;
  });
}

}  // namespace naru::test
