// broker/api/commands/command_history.cpp
#include "broker/api/commands/command_history.hpp"

#include <algorithm>
#include <array>
#include <tuple>

#include "broker/net/http/reply.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t unpaged_ended_max = 1'000;
constexpr auto history_parameters =
    std::to_array<BytesView>({"limit", "after", "state", "name", "group", "since"});

bool is_selected(const CommandRow& row, const HistoryQuery& query) {
  return std::tie(row.created_at, row.id) > std::tie(query.after.first, query.after.second) &&
         row.created_at >= query.since && query.state.value_or(state_of(row)) == state_of(row) &&
         (query.name.empty() || row.name == query.name) &&
         (query.group.empty() || row.group == query.group);
}

// Returns the commands that the query selects, and at least one more than its page can have.
std::vector<CommandRow> selected_rows(const Ledger& ledger, BytesView device,
                                      const HistoryQuery& query) {
  const auto is_wanted = [&query](const CommandRow& row) { return is_selected(row, query); };
  if (query.limit) return ledger.select(device, is_wanted, *query.limit + 1, Ledger::Keep::oldest);
  std::vector<CommandRow> rows = ledger.of(device, unpaged_ended_max);
  std::erase_if(rows, std::not_fn(is_wanted));
  return rows;
}

// The position outlasts its command, which retention may erase between two pages.
Bytes position_of(const CommandRow& row) {
  return encode_base64url(std::to_string(row.created_at) + " " + row.id);
}

std::optional<std::pair<WallMillis, Bytes>> parse_position(BytesView text) {
  const Bytes position = decode_base64url(text).value_or("");
  const std::size_t space = position.find(' ');
  const auto created_at = parse_number(BytesView{position}.substr(0, space));
  if (space == Bytes::npos || !created_at) return std::nullopt;
  return std::pair{*created_at, position.substr(space + 1)};
}

}  // namespace

Result<HistoryQuery> parse_history_query(const Query& query, BytesView piece) {
  HistoryQuery history;
  const auto is_given = [&](BytesView name) { return query.contains(name); };
  if (std::ranges::none_of(history_parameters, is_given)) {
    history.after = parse_position(piece).value_or(history.after);
    return history;
  }
  const auto limit = number_parameter(query, "limit", {1, 1'000, 100});
  if (!limit) return limit.error();
  history.limit = static_cast<std::size_t>(*limit);
  const auto since = number_parameter(query, "since", {0, ~std::uint64_t{0}, 0});
  if (!since) return since.error();
  history.since = *since;
  history.name = text_parameter(query, "name");
  history.group = text_parameter(query, "group");
  if (const Bytes state = text_parameter(query, "state"); !state.empty()) {
    history.state = command_state(state);
    if (!history.state) {
      return Error{Errc::invalid,
                   "'" + state + "' is not a command state, such as queued or failed"};
    }
  }
  if (const Bytes after = text_parameter(query, "after"); !after.empty()) {
    const auto position = parse_position(after);
    if (!position) return Error{Errc::invalid, "after must be the `next` of the previous page"};
    history.after = *position;
  }
  return history;
}

HistoryPage history_page(ShardCore& core, BytesView device, const HistoryQuery& query) {
  LaneState& lane = core.lanes().lane(cluster::lane_of(device));
  HistoryPage page;
  PageBudget budget = query.budget;
  for (const CommandRow& row : selected_rows(lane.ledger(), device, query)) {
    if (page.commands.size() == query.limit || budget.is_spent()) {
      page.next = position_of(page.commands.back());
      break;
    }
    const std::optional<CommandGuard>& guard =
        page.commands.emplace_back(list_command(core, lane, row)).guard;
    budget.add_entry(row.device.size() + row.id.size() + row.name.size() + row.group.size() +
                     row.payload.size() + row.result.size() +
                     (guard ? guard->condition.size() : 0) +
                     row.steps.size() * sizeof(storage::CommandStep));
  }
  return page;
}

}  // namespace naru::broker
