// broker/api/commands/command_history.hpp
//
// Selects a page of one device's commands, oldest first.
//
// No IO. Used on the shard that leads the device's lane. Bounded by the page's limit. It reads
// every command of the device.
#pragma once

#include "broker/calls/page_budget.hpp"
#include "broker/net/http/target.hpp"
#include "broker/services/commands/stored_command.hpp"
#include "broker/session/command/ledger.hpp"

namespace naru::broker {

class LaneState;

struct HistoryQuery {
  // Unset if the request has none of the parameters. It then gets the open commands and the newest
  // 1,000 finished ones, in one response.
  std::optional<std::size_t> limit;
  std::pair<WallMillis, Bytes> after;  // Creation time and id of the last command of a page.
  std::optional<CommandState> state;
  Bytes name, group;  // Empty for any.
  WallMillis since = 0;
  PageBudget budget;
};

struct HistoryPage {
  std::vector<ListedCommand> commands;
  Bytes next;  // Empty on the last page.
};

// A query without parameters continues at `piece`, which is the `next` of a page or empty.
Result<HistoryQuery> parse_history_query(const Query& query, BytesView piece);
HistoryPage history_page(ShardCore& core, BytesView device, const HistoryQuery& query);

}  // namespace naru::broker
