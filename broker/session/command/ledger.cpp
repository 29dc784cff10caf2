#include "broker/session/command/ledger.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <tuple>

namespace naru::broker {

namespace {
constexpr std::array<std::string_view, 11> state_names = {
    "queued", "sent",     "delivered", "accepted",  "running",   "succeeded",
    "failed", "rejected", "expired",   "cancelled", "superseded"};
}  // namespace

std::string_view name(CommandState state) { return state_names[static_cast<std::size_t>(state)]; }

std::optional<CommandState> command_state(std::string_view name) {
  const auto found = std::ranges::find(state_names, name);
  if (found == state_names.end()) return std::nullopt;
  return static_cast<CommandState>(found - state_names.begin());
}

bool may_follow(CommandState from, CommandState to) {
  const bool is_late = from == CommandState::expired && has_ended(to) && device_may_report(to);
  return is_late || (!has_ended(from) && to > from);
}

bool device_may_report(CommandState state) {
  return state >= CommandState::accepted && state <= CommandState::rejected;
}

StoreMillis due_at(const CommandRow& row) {
  const CommandState state = state_of(row);
  const bool is_at_work = state == CommandState::accepted || state == CommandState::running;
  return row.expires_at + (is_at_work ? report_time : 0);
}

// A step has wall time only. The expiry has both times, which converts it. The bound limits the
// effect of a wall clock that was set forward while the command was open.
StoreMillis erase_at(const CommandRow& row, StoreMillis retention) {
  auto after_expiry = static_cast<std::int64_t>(row.steps.back().at - row.expires_wall);
  // The clock was set back while the command was open, so the time of its end is unknown.
  if (row.steps.back().at < row.steps.front().at) after_expiry = 0;
  // A campaign waits for its offline devices until the expiry, and needs all results then.
  if (is_campaign_command(row.id)) after_expiry = std::max<std::int64_t>(after_expiry, 0);
  const std::int64_t kept_after_expiry =
      std::min(after_expiry, std::int64_t{report_time}) + static_cast<std::int64_t>(retention);
  return row.expires_at + static_cast<StoreMillis>(std::max<std::int64_t>(kept_after_expiry, 0));
}

std::size_t memory_of(const CommandRow& row) {
  constexpr std::size_t overhead = 512;  // The row itself, its place in the map, and its deadline.
  return overhead + 2 * row.device.size() + 3 * row.id.size() + row.name.size() + row.group.size() +
         row.payload.size() + row.result.size() + row.steps.size() * sizeof(storage::CommandStep);
}

Ledger::Usage Ledger::usage_of(BytesView device) const {
  const auto found = devices_.find(device);
  return found == devices_.end() ? Usage{} : Usage{found->second.open.size(), found->second.bytes};
}

WallMillis Ledger::newest_open_at(BytesView device) const {
  const auto found = devices_.find(device);
  return found == devices_.end() || found->second.open.empty() ? 0 : found->second.newest_open_at;
}

void Ledger::put(const CommandRow& row) {
  if (row.steps.empty()) return;
  const CommandRow* const old = find(row.device, row.id);
  const std::size_t freed = old != nullptr ? memory_of(*old) : 0, taken = memory_of(row);
  Device& device = devices_[row.device];
  device.bytes = device.bytes - freed + taken;
  bytes_ = bytes_ - freed + taken;
  if (has_ended(state_of(row))) {
    ended_ += device.ended.insert_or_assign(row.id, row).second ? 1u : 0u;
    open_ -= device.open.erase(row.id);
  } else {
    device.newest_open_at =
        std::max(device.open.empty() ? 0 : device.newest_open_at, row.created_at);
    open_ += device.open.insert_or_assign(row.id, row).second ? 1u : 0u;
    ended_ -= device.ended.erase(row.id);
  }
}

void Ledger::erase(BytesView device, BytesView id) {
  const auto found = devices_.find(device);
  if (found == devices_.end()) return;
  const Bytes key{id};
  Device& commands = found->second;
  if (const CommandRow* const row = find(device, id)) {
    commands.bytes -= memory_of(*row);
    bytes_ -= memory_of(*row);
  }
  open_ -= commands.open.erase(key);
  ended_ -= commands.ended.erase(key);
  if (commands.open.empty() && commands.ended.empty()) devices_.erase(found);
}

const CommandRow* Ledger::find(BytesView device, BytesView id) const {
  const auto found = devices_.find(device);
  if (found == devices_.end()) return nullptr;
  for (const Commands* commands : {&found->second.open, &found->second.ended}) {
    if (const auto row = commands->find(id); row != commands->end()) return &row->second;
  }
  return nullptr;
}

std::vector<const CommandRow*> Ledger::open_of(BytesView device) const { return of(device, 0); }

std::vector<const CommandRow*> Ledger::of(BytesView device, std::size_t ended_max) const {
  std::vector<const CommandRow*> rows;
  const auto found = devices_.find(device);
  if (found == devices_.end()) return rows;
  const auto age = [](const CommandRow* row) { return std::tie(row->created_at, row->id); };
  if (ended_max != 0) {
    for (const auto& [id, row] : found->second.ended) rows.push_back(&row);
  }
  if (rows.size() > ended_max) {
    const auto last = rows.begin() + static_cast<std::ptrdiff_t>(ended_max);
    std::ranges::nth_element(rows, last, std::greater{}, age);
    rows.erase(last, rows.end());
  }
  for (const auto& [id, row] : found->second.open) rows.push_back(&row);
  std::ranges::sort(rows, {}, age);
  return rows;
}

}  // namespace naru::broker
