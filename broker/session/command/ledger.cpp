#include "broker/session/command/ledger.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <tuple>

namespace naru::broker {

namespace {
constexpr std::array<std::string_view, command_state_count> state_names = {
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

void Ledger::Totals::add(const CommandRow& row) {
  ++rows;
  usage.bytes += memory_of(row);
  if (has_ended(state_of(row))) return;
  ++usage.open;
  newest_open_at = std::max(newest_open_at, row.created_at);
}

void Ledger::Totals::remove(const CommandRow& row) {
  --rows;
  usage.bytes -= memory_of(row);
  if (!has_ended(state_of(row)) && --usage.open == 0) newest_open_at = 0;
}

Ledger::Totals Ledger::totals_of(BytesView device) const {
  if (const auto stored = totals_.find(device); stored != totals_.end()) return stored->second;
  Totals totals;
  const auto only = rows_.lower_bound(Place{device, false, {}});
  if (only != rows_.end() && only->device == device) totals.add(*only);
  return totals;
}

void Ledger::store_totals(BytesView device, const Totals& totals) {
  const auto stored = totals_.find(device);
  if (stored == totals_.end()) {
    if (totals.rows > 1) totals_.emplace(device, totals);
  } else if (totals.rows > 1) {
    stored->second = totals;
  } else {
    totals_.erase(stored);
  }
}

void Ledger::count(const CommandRow& row, Totals& totals) {
  totals.add(row);
  bytes_ += memory_of(row);
  if (!has_ended(state_of(row))) ++open_;
  if (is_campaign_command(row.id)) ++campaigns_[row.id][static_cast<std::size_t>(state_of(row))];
}

void Ledger::uncount(const CommandRow& row, Totals& totals) {
  totals.remove(row);
  bytes_ -= memory_of(row);
  if (!has_ended(state_of(row))) --open_;
  if (!is_campaign_command(row.id)) return;
  const auto counts = campaigns_.find(row.id);
  --counts->second[static_cast<std::size_t>(state_of(row))];
  if (counts->second == StateCounts{}) campaigns_.erase(counts);
}

Ledger::StateCounts Ledger::campaign_counts(BytesView id) const {
  const auto found = campaigns_.find(id);
  return found == campaigns_.end() ? StateCounts{} : found->second;
}

Ledger::Usage Ledger::usage_of(BytesView device) const { return totals_of(device).usage; }

WallMillis Ledger::newest_open_at(BytesView device) const {
  return totals_of(device).newest_open_at;
}

// A changed row keeps its address.
void Ledger::put(const CommandRow& row) {
  if (row.steps.empty()) return;
  Totals totals = totals_of(row.device);
  const auto old = totals.rows == 0 ? rows_.end() : locate(row.device, row.id);
  if (old == rows_.end()) {
    rows_.insert(row);
  } else {
    uncount(*old, totals);
    const auto next = std::next(old);
    auto node = rows_.extract(old);
    node.value() = row;
    rows_.insert(next, std::move(node));
  }
  count(row, totals);
  store_totals(row.device, totals);
}

void Ledger::erase(BytesView device, BytesView id) {
  const auto found = locate(device, id);
  if (found == rows_.end()) return;
  Totals totals = totals_of(device);
  uncount(*found, totals);
  store_totals(device, totals);
  rows_.erase(found);
}

Ledger::Rows::const_iterator Ledger::locate(BytesView device, BytesView id) const {
  const auto near = rows_.lower_bound(Place{device, false, id});
  if (near == rows_.end() || near->device != device) return rows_.end();
  return near->id == id ? near : rows_.find(Place{device, true, id});
}

const CommandRow* Ledger::find(BytesView device, BytesView id) const {
  const auto found = locate(device, id);
  return found == rows_.end() ? nullptr : &*found;
}

std::vector<const CommandRow*> Ledger::open_of(BytesView device) const { return of(device, 0); }

std::vector<const CommandRow*> Ledger::of(BytesView device, std::size_t ended_max) const {
  std::vector<const CommandRow*> rows;
  const auto add_rows = [&](bool is_ended) {
    for (auto at = rows_.lower_bound(Place{device, is_ended, {}});
         at != rows_.end() && at->device == device && has_ended(state_of(*at)) == is_ended; ++at)
      rows.push_back(&*at);
  };
  const auto age = [](const CommandRow* row) { return std::tie(row->created_at, row->id); };
  if (ended_max != 0) add_rows(true);
  if (rows.size() > ended_max) {
    const auto last = rows.begin() + static_cast<std::ptrdiff_t>(ended_max);
    std::ranges::nth_element(rows, last, std::greater{}, age);
    rows.erase(last, rows.end());
  }
  add_rows(false);
  std::ranges::sort(rows, {}, age);
  return rows;
}

}  // namespace naru::broker
