// broker/session/command/ledger.hpp
//
// Ledger holds the commands of the devices of one lane: which are open, which have ended, and
// what may follow what. It knows nothing of queues and connections.
//
// Open commands are in memory. Ended ones are in a PagedMap, and are read when they are used.
//
// Reads and writes through PageStore only. Lives on the lane's shard; not thread-safe. Owned by
// LaneState, by value.
//
//   queued -> sent -> delivered -> accepted -> running -> succeeded | failed | rejected
//   any open state -> expired | cancelled | superseded
//   expired -> succeeded | failed | rejected, where its device had got it and says so later
//   rejected by its guard -> the same
#pragma once

#include <array>
#include <compare>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "broker/mqtt/routing/filter_index.hpp"
#include "broker/session/command/name_in.hpp"
#include "storage/tables/paged_map.hpp"
#include "storage/tables/records.hpp"

namespace naru::broker {

using storage::CommandRow;
using storage::CommandState;

inline constexpr std::size_t command_state_count =
    static_cast<std::size_t>(CommandState::superseded) + 1;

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

// Returns about how much memory the row of an open command takes in a ledger.
std::size_t memory_of(const CommandRow& row);

class Ledger {
 public:
  using StateCounts = std::array<std::uint64_t, command_state_count>;
  // Returns false to end the walk. The row is valid only during the call.
  using Visitor = std::function<bool(const CommandRow&)>;

  explicit Ledger(storage::PageStore* pages = nullptr) : ended_(pages) {}

  void put(const CommandRow& row);
  void erase(BytesView device, BytesView id);
  // The row of an open command keeps its address until it ends. That of an ended one is a copy,
  // which lasts until the next unload() or change of the ledger.
  const CommandRow* find(BytesView device, BytesView id) const;
  void unload() { loaded_.clear(); }
  // These return a device's commands, oldest first: the open ones, and the open ones together with
  // the newest `ended_max` ended ones.
  std::vector<const CommandRow*> open_of(BytesView device) const;
  std::vector<CommandRow> of(BytesView device, std::size_t ended_max) const;
  // Returns up to `count` of the device's commands that are wanted, oldest first.
  enum class Keep : std::uint8_t { oldest, newest };
  std::vector<CommandRow> select(BytesView device, const Visitor& is_wanted, std::size_t count,
                                 Keep keep) const;
  // Returns the ids of the device's open commands in a group.
  std::vector<Bytes> open_in_group(BytesView device, BytesView group) const;
  bool knows(BytesView device) const;

  // Of open commands. An ended one counts against no limit.
  struct Usage {
    std::size_t open = 0, bytes = 0;
  };
  Usage usage_of(BytesView device) const;
  // Returns a time at or after the creation of all open commands of the device, or 0.
  WallMillis newest_open_at(BytesView device) const;
  std::size_t bytes() const { return bytes_; }
  std::size_t ended_memory() const { return ended_.memory(); }
  std::size_t open() const { return open_.size(); }
  std::size_t ended() const;
  const StateCounts& counts() const { return counts_; }
  // Returns how many commands with this id are in each state. REQUIRES: is_campaign_command(id).
  StateCounts campaign_counts(BytesView id) const;

  // Each of these walks goes by device and id.
  template <class OpenVisitor>
  void each_open(OpenVisitor&& visit) const {
    for (const CommandRow& row : open_) visit(row);
  }
  // `from` is a device, which a zero and an id can follow.
  void each_ended(BytesView from, const Visitor& visit) const;
  // Visits the open commands, and then the ended ones whose ids begin with `id_prefix`.
  void each_of(BytesView device, const Visitor& visit, BytesView id_prefix = {}) const;
  // Visits the open commands, and then the ended ones.
  void each(const std::function<void(const CommandRow&)>& visit) const;

 private:
  struct Place {
    Place(BytesView device_id, BytesView command_id) : device(device_id), id(command_id) {}
    Place(const CommandRow& row)  // NOLINT(google-explicit-constructor): ByPlace takes both.
        : Place(row.device, row.id) {}
    auto operator<=>(const Place&) const = default;

    BytesView device, id;
  };
  struct ByPlace {
    using is_transparent = void;
    bool operator()(const Place& a, const Place& b) const { return a < b; }
  };
  using Rows = std::set<CommandRow, ByPlace>;
  // Of the open commands of one device.
  struct Totals {
    void add(const CommandRow& row);
    void remove(const CommandRow& row);

    Usage usage;
    WallMillis newest_open_at = 0;
  };

  Totals totals_of(BytesView device) const;
  void store_totals(BytesView device, const Totals& totals);
  void put_open(const CommandRow& row);
  bool erase_open(BytesView device, BytesView id);  // Returns false if there is no such command.
  void count(const CommandRow& row);
  void uncount(const CommandRow& row);

  Rows open_;
  storage::PagedMap ended_;               // By device, zero, id.
  mutable Rows loaded_;                   // The ended commands that find() has returned.
  std::set<Bytes, std::less<>> grouped_;  // The open commands with a group; see group_key().
  // Only of devices that have several open commands. A campaign gives most devices their only one.
  std::map<Bytes, Totals, std::less<>> totals_;
  StateCounts counts_{};
  std::map<Bytes, StateCounts, std::less<>> campaigns_;  // By command id.
  std::size_t bytes_ = 0;                                // The sum of memory_of() over open_.
};

}  // namespace naru::broker
