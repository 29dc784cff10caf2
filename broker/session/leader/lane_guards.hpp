// broker/session/leader/lane_guards.hpp
//
// LaneGuards stores the guards of commands, has them checked, and knows which commands a waiting
// guard holds back. Such a command is in no queue, so it delays no other message.
//
// No IO. Used on one shard. Owned by LaneCommands. Bounded by the ledger.
#pragma once

#include <set>

#include "broker/session/command/command_guard.hpp"
#include "broker/session/leader/device_rows.hpp"

namespace naru::broker {

class LaneGuards {
 public:
  LaneGuards(LaneContext& context, DeviceRows& rows) : context_(context), rows_(rows) {}

  // These two read what is committed. A guard that cannot be decoded never holds.
  static std::optional<CommandGuard> find(const LaneState& lane, const CommandRow& command);
  static bool has_waiting_guard(const LaneState& lane, const CommandRow& command);
  void put(LaneState& lane, const CommandRow& command, const CommandGuard& guard, UnitDraft& unit);
  void erase(LaneState& lane, const CommandRow& command, UnitDraft& unit);

  // Returns why the guard does not hold now, or an empty string.
  Bytes check(LaneState& lane, BytesView device, const CommandGuard& guard) const;
  // Call when the command's waiting guard has failed.
  void hold(const CommandRow& command);
  // Returns the ids of the device's held commands, oldest first, and holds them no longer.
  std::vector<Bytes> take_held(BytesView device);
  // Returns the same ids, and goes on holding them.
  std::vector<Bytes> held_ids(BytesView device) const;
  // Call when the command has ended.
  void release(const CommandRow& command);

 private:
  LaneContext& context_;
  DeviceRows& rows_;

  // By device: the time of creation and id of each held command. No set is empty.
  LaneLocal<TextMap<std::set<std::pair<WallMillis, Bytes>>>> held_{context_.leading};
};

}  // namespace naru::broker
