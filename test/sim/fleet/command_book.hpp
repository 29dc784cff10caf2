// test/sim/fleet/command_book.hpp
//
// CommandBook is the truth about the commands of a simulated fleet: what the backend asked, what
// the API answered, and what the devices received and replied. The backend and the devices write
// it. The checkers in command_checks.hpp read it. All times are those of World::wall().
#pragma once

#include <deque>
#include <map>

#include "broker/session/command/ledger.hpp"
#include "test/sim/fleet/world.hpp"

namespace naru::test {

using broker::CommandState;

struct TimeSpan {
  WallMillis from = 0, to = no_event;

  bool overlaps(TimeSpan other) const { return from <= other.to && other.from <= to; }
};

struct SpeedGuard {
  bool wants_stop = true;                   // `speed = 0`, or else `speed > 0`.
  std::uint64_t max_age_s = 60, for_s = 0;  // An age of 0 asks for `any_age`.
  bool waits = false;
  bool names_age = true;  // Otherwise the request relies on the default.

  bool accepts(std::uint32_t speed) const { return (speed == 0) == wants_stop; }
};

struct CommandTarget {
  enum class Route : std::uint8_t { direct, bridge, gateway, jobs, mapping };

  Bytes id;
  const Car* car = nullptr;  // Null for a mapped device.
  Route route = Route::direct;
  // The broker has seen its present connection or attachment begin at this time or later.
  WallMillis connected_at = 0;
  WallMillis unreachable_at = 0;           // When it last had no connection to the broker.
  WallMillis withheld_since = no_event;    // A full disk has kept its MQTT 3.1.1 reports waiting.
  std::vector<TimeSpan> start_requests{};  // Each `start-next` for jobs, up to its PUBACK.
};

struct SentCommand {
  Bytes id;
  CommandTarget& target;
  WallMillis lifetime = 0;
  std::optional<SpeedGuard> guard{};
  bool has_group = false;

  // ---- what the backend knows
  WallMillis posted_at = 0;            // The first attempt.
  WallMillis confirmed_at = no_event;  // The API has answered that it is stored.
  WallMillis expires_by = no_event;    // It truly expires at this time or earlier.
  bool may_be_cancelled = false, may_be_superseded = false;
  WallMillis ended_at = no_event;        // Since then, the backend knows that it has a final state.
  std::optional<CommandState> ending{};  // As the ledger last showed it.
  WallMillis settled_at = no_event;      // Since then, the backend expects no further change.
  WallMillis read_at = 0;                // When it last asked the ledger and got an answer.
  std::uint64_t reads = 0;               // Counts the plans to read it. Only the last one holds.

  // ---- what the device did
  std::vector<WallMillis> receipts{};
  std::vector<CommandState> replies{};  // Each state once. A final state is the last.
  WallMillis replied_at = no_event;     // The PUBACK of its final reply, if that counts as one.

  std::string name() const { return target.id + "'s command " + id; }
};

class CommandBook {
 public:
  explicit CommandBook(World& its_world) : world(its_world) {}

  SentCommand* find(const CommandTarget& target, BytesView id);
  // Runs the work in the first step at that time or later.
  void at(WallMillis time, std::function<void()> work) { agenda_.emplace(time, std::move(work)); }
  void after(WallMillis time, std::function<void()> work) {
    at(world.wall() + time, std::move(work));
  }
  WallMillis next_event() const { return agenda_.empty() ? no_event : agenda_.begin()->first; }
  void step();

  // Returns how long ago the broker can have decided to send what the target receives now.
  WallMillis transit_max(const CommandTarget& target) const;
  // These return when a process or a link between nodes last stood still, and when that or any
  // other fault of a machine was last in force.
  WallMillis stalled_at() const { return stalls_.empty() ? 0 : stalls_.back().to; }
  WallMillis troubled_at() const { return troubled_at_; }
  // A leader that has been cut off answers from its old state: cluster-failures.md, "Failover".
  bool may_be_stale(WallMillis asked_at) const {
    return world.is_cluster() && stalled_at() + 5'000 > asked_at;
  }
  // Returns how far the broker's clock is behind now.
  WallMillis clock_lag() const;
  // Returns true if a restore has undone a part of this time.
  bool is_undone(TimeSpan time) const;
  // Returns true if an erasure of the command's car has begun, and did not end before the command.
  bool may_be_erased(const SentCommand& command) const;

  World& world;
  std::deque<CommandTarget> targets;
  std::deque<SentCommand> commands;           // The id of commands[7] is "c7".
  std::vector<TimeSpan> releases, clearings;  // The requests that release or cancel held commands.
  WallMillis calm_at = no_event;
  WallMillis started_at = 0,
             lag_at_start = 0;  // Of the last start of a node of the fleet's broker.
  std::function<void(SentCommand&)> on_replied;  // Called when `replied_at` is set.

 private:
  void note_machines();

  std::multimap<WallMillis, std::function<void()>> agenda_;
  std::deque<TimeSpan> stalls_;  // The recent ones, and the last.
  bool is_stalled_ = false, is_troubled_ = false;
  WallMillis troubled_at_ = 0;
};

}  // namespace naru::test
