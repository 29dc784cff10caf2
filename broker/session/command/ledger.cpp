#include "broker/session/command/ledger.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <numeric>
#include <tuple>

#include "storage/base/check.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

namespace {
constexpr std::array<std::string_view, command_state_count> state_names = {
    "queued", "sent",     "delivered", "accepted",  "running",   "succeeded",
    "failed", "rejected", "expired",   "cancelled", "superseded"};

CommandRow decode_ended(BytesView value) {
  CommandRow row;
  const bool is_whole = storage::decode_command(value, row);
  NARU_CHECK(is_whole);
  return row;
}

// The length separates the group from the id, since a group can contain a zero.
Bytes group_key(BytesView device, BytesView group, BytesView id) {
  return name_in(device, std::to_string(group.size()).append(":").append(group).append(id));
}

auto age_of(const CommandRow& row) { return std::tie(row.created_at, row.id); }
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
  usage.bytes += memory_of(row);
  ++usage.open;
  newest_open_at = std::max(newest_open_at, row.created_at);
}

void Ledger::Totals::remove(const CommandRow& row) {
  usage.bytes -= memory_of(row);
  if (--usage.open == 0) newest_open_at = 0;
}

Ledger::Totals Ledger::totals_of(BytesView device) const {
  if (const auto stored = totals_.find(device); stored != totals_.end()) return stored->second;
  Totals totals;
  const auto only = open_.lower_bound(Place{device, {}});
  if (only != open_.end() && only->device == device) totals.add(*only);
  return totals;
}

void Ledger::store_totals(BytesView device, const Totals& totals) {
  const auto stored = totals_.find(device);
  if (stored == totals_.end()) {
    if (totals.usage.open > 1) totals_.emplace(device, totals);
  } else if (totals.usage.open > 1) {
    stored->second = totals;
  } else {
    totals_.erase(stored);
  }
}

void Ledger::count(const CommandRow& row) {
  const auto state = static_cast<std::size_t>(state_of(row));
  ++counts_[state];
  if (!has_ended(state_of(row))) {
    bytes_ += memory_of(row);
    if (!row.group.empty()) grouped_.insert(group_key(row.device, row.group, row.id));
  }
  if (is_campaign_command(row.id)) ++campaigns_[row.id][state];
}

void Ledger::uncount(const CommandRow& row) {
  const auto state = static_cast<std::size_t>(state_of(row));
  --counts_[state];
  if (!has_ended(state_of(row))) {
    bytes_ -= memory_of(row);
    if (!row.group.empty()) grouped_.erase(group_key(row.device, row.group, row.id));
  }
  if (!is_campaign_command(row.id)) return;
  const auto counts = campaigns_.find(row.id);
  --counts->second[state];
  if (counts->second == StateCounts{}) campaigns_.erase(counts);
}

std::size_t Ledger::ended() const {
  return std::accumulate(counts_.begin(), counts_.end(), std::size_t{0}) - open();
}

Ledger::StateCounts Ledger::campaign_counts(BytesView id) const {
  const auto found = campaigns_.find(id);
  return found == campaigns_.end() ? StateCounts{} : found->second;
}

Ledger::Usage Ledger::usage_of(BytesView device) const { return totals_of(device).usage; }

WallMillis Ledger::newest_open_at(BytesView device) const {
  return totals_of(device).newest_open_at;
}

void Ledger::put(const CommandRow& row) {
  if (row.steps.empty()) return;
  if (has_ended(state_of(row))) {
    const auto old = ended_.put(name_in(row.device, row.id), storage::encode_command(row));
    old ? uncount(decode_ended(*old)) : void(erase_open(row.device, row.id));
  } else {
    put_open(row);
  }
  count(row);
  unload();
}

void Ledger::put_open(const CommandRow& row) {
  Totals totals = totals_of(row.device);
  if (const auto old = open_.find(Place{row}); old != open_.end()) {
    uncount(*old);
    totals.remove(*old);
    const auto next = std::next(old);
    auto node = open_.extract(old);
    node.value() = row;
    open_.insert(next, std::move(node));
  } else {
    // A row always replaces the one with its id, even an ended one.
    if (ended_.find(name_in(row.device, row.id))) erase(row.device, row.id);
    open_.insert(row);
  }
  totals.add(row);
  store_totals(row.device, totals);
}

bool Ledger::erase_open(BytesView device, BytesView id) {
  const auto found = open_.find(Place{device, id});
  if (found == open_.end()) return false;
  Totals totals = totals_of(device);
  uncount(*found);
  totals.remove(*found);
  store_totals(device, totals);
  open_.erase(found);
  return true;
}

void Ledger::erase(BytesView device, BytesView id) {
  if (erase_open(device, id)) return;
  if (const auto old = ended_.erase(name_in(device, id))) uncount(decode_ended(*old));
  unload();
}

const CommandRow* Ledger::find(BytesView device, BytesView id) const {
  if (const auto found = open_.find(Place{device, id}); found != open_.end()) return &*found;
  if (const auto found = loaded_.find(Place{device, id}); found != loaded_.end()) return &*found;
  const std::optional<Bytes> value = ended_.find(name_in(device, id));
  return value ? &*loaded_.insert(decode_ended(*value)).first : nullptr;
}

void Ledger::each_ended(BytesView from, const Visitor& visit) const {
  ended_.each_from(from, [&](BytesView, BytesView value) { return visit(decode_ended(value)); });
}

void Ledger::each_of(BytesView device, const Visitor& visit, BytesView id_prefix) const {
  const auto step = [&](const CommandRow& row) {
    return row.device == device && row.id.starts_with(id_prefix) && visit(row);
  };
  for (auto at = open_.lower_bound(Place{device, id_prefix});
       at != open_.end() && at->device == device && at->id.starts_with(id_prefix); ++at) {
    if (!visit(*at)) return;
  }
  each_ended(name_in(device, id_prefix), step);
}

void Ledger::each(const std::function<void(const CommandRow&)>& visit) const {
  each_open(visit);
  each_ended({}, [&](const CommandRow& row) { return visit(row), true; });
}

bool Ledger::knows(BytesView device) const {
  if (usage_of(device).open != 0) return true;
  const Bytes prefix = name_in(device, {});
  bool is_known = false;
  ended_.each_from(prefix, [&](BytesView key, BytesView /*value*/) {
    is_known = key.starts_with(prefix);
    return false;
  });
  return is_known;
}

std::vector<const CommandRow*> Ledger::open_of(BytesView device) const {
  std::vector<const CommandRow*> rows;
  for (auto at = open_.lower_bound(Place{device, {}}); at != open_.end() && at->device == device;
       ++at)
    rows.push_back(&*at);
  std::ranges::sort(rows, {}, [](const CommandRow* row) { return age_of(*row); });
  return rows;
}

std::vector<Bytes> Ledger::open_in_group(BytesView device, BytesView group) const {
  const Bytes prefix = group_key(device, group, {});
  std::vector<Bytes> ids;
  for (auto at = grouped_.lower_bound(prefix); at != grouped_.end() && at->starts_with(prefix);
       ++at)
    ids.push_back(at->substr(prefix.size()));
  return ids;
}

std::vector<CommandRow> Ledger::select(BytesView device, const Visitor& is_wanted,
                                       std::size_t count, Keep keep) const {
  const auto is_kept_before = [keep](const CommandRow& a, const CommandRow& b) {
    return keep == Keep::oldest ? age_of(a) < age_of(b) : age_of(a) > age_of(b);
  };
  std::vector<CommandRow> rows;  // A heap, with the next one to drop on top.
  each_of(device, [&](const CommandRow& row) {
    if (!is_wanted(row)) return true;
    rows.push_back(row);
    std::ranges::push_heap(rows, is_kept_before);
    if (rows.size() <= count) return true;
    std::ranges::pop_heap(rows, is_kept_before);
    rows.pop_back();
    return true;
  });
  std::ranges::sort(rows, {}, age_of);
  return rows;
}

std::vector<CommandRow> Ledger::of(BytesView device, std::size_t ended_max) const {
  std::vector<CommandRow> rows = select(
      device, [](const CommandRow& row) { return has_ended(state_of(row)); }, ended_max,
      Keep::newest);
  for (const CommandRow* const row : open_of(device)) rows.push_back(*row);
  std::ranges::sort(rows, {}, age_of);
  return rows;
}

}  // namespace naru::broker
