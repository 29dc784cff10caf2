// broker/session/leader/command_holds.hpp
//
// CommandHolds knows which open commands must not reach their devices until somebody has decided:
//
//   restore   The command comes from a backup, and may have run since. A row in its lane marks it.
//   clock     It is older than this run, whose clock is wrong, so it may have expired.
//   pause     Its rollout is paused. A row in its lane marks it. It is not among the names(),
//             because only resuming the rollout releases it.
//
// A held command is in no queue. It can still expire, be cancelled, or get its device's result.
//
// No IO. Used on one shard. Owned by LaneCommands. Bounded by the ledger.
#pragma once

#include <atomic>
#include <set>
#include <utility>

#include "broker/session/command/command_gate.hpp"
#include "broker/session/leader/device_rows.hpp"
#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

struct HoldRow {
  WallMillis backup_at = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(backup_at);
  }
};

// It stays after the pause, as the sign that the command may have left its queue.
struct PauseRow {
  bool is_paused = false;
  template <class Archive>
  void fields(Archive& a) {
    a(is_paused);
  }
};

class CommandHolds {
 public:
  using Reason = CommandHold;
  using Names = std::set<std::pair<Bytes, Bytes>>;  // Device and id.

  // How this run began.
  struct Start {
    StoreMillis at = StoreMillis{1} << 62;
    bool doubts_clock = false;
    std::atomic<std::size_t>* held = nullptr;          // The count of all shards.
    const std::atomic<StoreMillis>* missed = nullptr;  // Later moves `at`; see ClusterClock.
    bool counts_downtime_automatically = false;
  };

  CommandHolds(LaneContext& context, DeviceRows& rows);

  static storage::Body record_of_hold(const CommandRow& command, WallMillis backup_at);

  void begin(const Start& start) { start_ = start; }
  void trust_clock() {
    start_.doubts_clock = false;
    is_clock_trusted_ = true;
  }
  bool is_from_earlier_run(const CommandRow& command) const;
  // Returns true if an inherited command may have missed some downtime, here or on a peer.
  bool may_be_overdue(const CommandRow& command, const ShardSettings& settings) const;
  Reason reason(const LaneState& lane, const CommandRow& command) const;
  // Returns true if the command belongs to the names().
  bool has(const LaneState& lane, const CommandRow& command) const {
    const Reason found = reason(lane, command);
    return found == Reason::clock || found == Reason::restore;
  }
  // Returns the committed row, or nothing if the command was never paused.
  static std::optional<PauseRow> find_pause(const LaneState& lane, const CommandRow& command);
  // Writes nothing if the command is in that state already.
  void set_paused(LaneState& lane, const CommandRow& command, bool is_paused, UnitDraft& unit);
  void erase_pause(LaneState& lane, const CommandRow& command, UnitDraft& unit);
  // Erases the mark of a restore, if the command has one.
  void erase_mark(LaneState& lane, const CommandRow& command, UnitDraft& unit);

  // Call for each command of a lane that this shard begins to lead.
  void inherit(const LaneState& lane, const CommandRow& command);
  // Keeps names() current. Call whenever the command or its reason has changed.
  void note(const LaneState& lane, const CommandRow& command);
  const Names& names_in(LaneId lane) const { return names_[lane]; }
  Names names() const;
  // Returns a device that has a held command, or an empty string.
  Bytes find_any_device() const;

 private:
  void count_change(std::ptrdiff_t change) const;

  DeviceRows& rows_;
  Start start_;
  bool is_clock_trusted_ = false;  // Set by trust_clock(); never cleared.
  LaneLocal<Names> names_;
};

}  // namespace naru::broker
