// broker/start/clock_keeper.hpp
//
// ClockKeeper stores what the next start needs to judge its clock: the time, each step of the wall
// clock, and whether that clock was synchronized. It also ends the doubts of this run's start.
//
// No IO. add_time() is called on the thread that commits, held_commands() on any, and the others by
// the housekeeper. It must outlive the shards, and its arguments must outlive it.
#pragma once

#include <atomic>
#include <functional>
#include <optional>

#include "broker/start/start_decision.hpp"

namespace naru::broker {

class ShardCore;

class ClockKeeper {
 public:
  using Work = std::function<void(ShardCore&)>;
  // The shards run the work later, on their own threads.
  struct Shards {
    std::function<void(const Work&)> post_to_all, post_to_first;
  };
  // A round of the housekeeper, which has one each second. Round 0 is before the first.
  struct Round {
    std::uint64_t number = 0;
    StoreMillis store_now = 0;
    WallMillis wall = 0;
    bool is_synchronized = false;  // Of the system clock.
    bool is_doubted = false;       // Neither NTP, a peer nor the operator has ended the doubt yet.
    bool is_replicated = false;
    bool spares_disk = false;  // Set under the profile pi.
  };
  // What end_doubts() has found.
  enum class Trust : std::uint8_t { unchanged, confirmed, synchronized };

  ClockKeeper(const LastRun& last, storage::ClockRow& settings)
      : last_(last), settings_(settings) {}

  // The number of held commands in the lanes that this node leads. The shards update it.
  std::atomic<std::size_t>& held_commands() { return held_commands_; }
  std::size_t held_commands() const { return held_commands_; }

  // Adds the time to a batch, unless it was added within the last second. The stored time is thus
  // never further behind the stored data, whenever the process ends.
  void add_time(storage::Batch& batch, StoreMillis time, WallMillis wall);
  // Returns the last rows of a run. `is_clean` means that all its other writes are synced.
  storage::Batch rows_of_stop(std::uint32_t incarnation, bool is_clean, StoreMillis time,
                              WallMillis wall);

  // Makes an idle node store its time when that is needed, or when the wall clock was set.
  void store_clock(const Round& round, const Shards& shards);
  // Makes the next store_clock() commit, even on an idle node. Any thread.
  void request_commit() { is_time_needed_ = true; }
  // Stores the ClockTrustRow if it has changed.
  void store_trust(const Round& round, bool peers_hold_commands,
                   std::vector<storage::ClockTrustRow::Peer> leads, const Shards& shards);
  // Returns each change of the trust once. The caller must then call release_commands().
  Trust end_doubts(const Round& round);
  static void release_commands(const Shards& shards);

 private:
  const LastRun& last_;
  storage::ClockRow& settings_;
  std::atomic<std::size_t> held_commands_{0};
  std::atomic<StoreMillis> time_kept_{0};  // The time on disk; 0 makes the next commit add it.
  StoreMillis asked_at_ = 0;  // When the shards were last asked whether data waits for a deadline.
  std::atomic<bool> is_time_needed_{false};      // Cleared by store_clock().
  std::optional<storage::ClockTrustRow> trust_;  // Empty while the row of the start is stored.
  bool has_ended_doubt_ = false, has_synchronized_ = false;  // Set by end_doubts(); never cleared.
};

}  // namespace naru::broker
