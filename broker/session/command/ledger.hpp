// broker/session/command/ledger.hpp
//
// Ledger holds the commands of the devices of one lane: which are open, which have ended, and
// what may follow what. It knows nothing of queues and connections.
//
// Sans-IO. Lives on the lane's shard; not thread-safe. Owned by LaneState, by value.
// Bounded by: the expiry of open commands, and the retention of ended ones.
//
//   queued -> sent -> delivered -> accepted -> running -> succeeded | failed | rejected
//   any open state -> expired | cancelled | superseded
//   expired -> succeeded | failed | rejected, where its device had got it and says so later
//   rejected by its guard -> the same
#pragma once

#include <map>
#include <vector>

#include "broker/mqtt/routing/filter_index.hpp"
#include "storage/tables/records.hpp"

namespace naru::broker {

using storage::CommandRow;
using storage::CommandState;

std::string_view name(CommandState state);
// Nothing when there is no state of that name.
std::optional<CommandState> command_state(std::string_view name);

inline bool has_ended(CommandState state) { return state >= CommandState::succeeded; }
inline CommandState state_of(const CommandRow& row) { return row.steps.back().state; }
// Whether a command in `from` may go to `to`: forward, and out of an end only as above.
bool may_follow(CommandState from, CommandState to);
// What a device may say of its own command.
bool device_may_report(CommandState state);
// The id of a campaign's commands is this prefix and the campaign's id.
inline constexpr BytesView campaign_command_prefix = "campaign-";
inline bool is_campaign_command(BytesView id) { return id.starts_with(campaign_command_prefix); }
// When it expires if nothing more is heard of it. Its device has said that it is at work: that may
// take report_time longer.
inline constexpr StoreMillis report_time = 24 * 3600 * 1000;
StoreMillis due_at(const CommandRow& row);

// Returns when an ended command is erased: `retention` after its end, and never before its expiry.
// Until then its id cannot start another command.
StoreMillis erase_at(const CommandRow& row, StoreMillis retention);

// Returns about how much memory the row takes in a ledger.
std::size_t memory_of(const CommandRow& row);

class Ledger {
 public:
  using Commands = std::map<Bytes, CommandRow, std::less<>>;  // By id.

  void put(const CommandRow& row);
  void erase(BytesView device, BytesView id);
  const CommandRow* find(BytesView device, BytesView id) const;
  // These return a device's commands, oldest first: the open ones, and the open ones together with
  // the newest `ended_max` ended ones.
  std::vector<const CommandRow*> open_of(BytesView device) const;
  std::vector<const CommandRow*> of(BytesView device, std::size_t ended_max) const;

  struct Usage {
    std::size_t open = 0, bytes = 0;
  };
  Usage usage_of(BytesView device) const;
  // Returns a time at or after the creation of all open commands of the device, or 0.
  WallMillis newest_open_at(BytesView device) const;
  std::size_t bytes() const { return bytes_; }
  std::size_t devices() const { return devices_.size(); }
  std::size_t open() const { return open_; }
  std::size_t ended() const { return ended_; }
  // Visits the command with this id of each device that has one.
  template <class Visitor>
  void each_with_id(BytesView id, Visitor&& visit) const {
    for (const auto& [device, commands] : devices_) {
      for (const Commands* const part : {&commands.open, &commands.ended}) {
        if (const auto row = part->find(id); row != part->end()) visit(row->second);
      }
    }
  }
  template <class Visitor>
  void each(Visitor&& visit) const {
    for (const auto& [device, commands] : devices_) {
      for (const auto& [id, row] : commands.open) visit(row);
      for (const auto& [id, row] : commands.ended) visit(row);
    }
  }

 private:
  // Apart, so that the work for a connecting device does not grow with its history.
  struct Device {
    Commands open;
    Commands ended;
    WallMillis newest_open_at = 0;
    std::size_t bytes = 0;  // The sum of memory_of() over both.
  };

  std::map<Bytes, Device, std::less<>> devices_;
  std::size_t open_ = 0;
  std::size_t ended_ = 0;
  std::size_t bytes_ = 0;  // The sum over all devices.
};

}  // namespace naru::broker
