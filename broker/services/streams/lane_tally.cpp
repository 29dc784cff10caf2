#include "broker/services/streams/lane_tally.hpp"

#include <algorithm>
#include <array>

#include "broker/shard/shard_core.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

namespace {

using Tally = CommandTally;
using enum MetricKind;
constexpr std::string_view metric = "naru_commands";
constexpr std::string_view help = "Commands in the ledger, by state.";

// clang-format off
constexpr auto command_table = std::to_array<MetricRow<CommandTally>>({
  {&Tally::queued,     metric, gauge, help, {"state", "queued"}},
  {&Tally::sent,       metric, gauge, help, {"state", "sent"}},
  {&Tally::delivered,  metric, gauge, help, {"state", "delivered"}},
  {&Tally::accepted,   metric, gauge, help, {"state", "accepted"}},
  {&Tally::running,    metric, gauge, help, {"state", "running"}},
  {&Tally::succeeded,  metric, gauge, help, {"state", "succeeded"}},
  {&Tally::failed,     metric, gauge, help, {"state", "failed"}},
  {&Tally::rejected,   metric, gauge, help, {"state", "rejected"}},
  {&Tally::expired,    metric, gauge, help, {"state", "expired"}},
  {&Tally::cancelled,  metric, gauge, help, {"state", "cancelled"}},
  {&Tally::superseded, metric, gauge, help, {"state", "superseded"}},
});
// clang-format on

static_assert(command_table.size() == static_cast<std::size_t>(CommandState::superseded) + 1,
              "each state has its row");

void count_commands(LaneTally& tally, const Ledger& ledger) {
  for (std::size_t state = 0; state < command_state_count; ++state)
    tally.commands.*command_table[state].member += ledger.counts()[state];
  tally.commands_open += ledger.open();
  tally.commands_ended += ledger.ended();
}

void count_streams(StreamTotalsByName& totals, const LaneState& lane) {
  for (const auto& [name, stream] : lane.streams()) {
    StreamTotals& total = totals[name];
    total.records += stream.records();
    total.bytes += stream.bytes();
    total.keys += stream.keys();
  }
}

// Visits lanes from `first` on. Returns the lane to continue with, or lane_count.
std::size_t visit_step(ShardCore& core, std::size_t first, const LaneScanner& visit) {
  std::size_t entries = 0;
  std::size_t id = first;
  for (; id < cluster::lane_count && entries < entries_a_step; ++id) {
    const auto lane = static_cast<LaneId>(id);
    if (core.lanes().leads(lane)) entries += visit(core.lanes().lane(lane));
  }
  return id;
}

}  // namespace

std::span<const MetricRow<CommandTally>> command_rows() { return command_table; }

awaitable<void> visit_led_lanes(Control* control, LaneScanner visit) {
  for (std::uint16_t shard = 0; shard < control->shards(); ++shard) {
    for (std::size_t next = 0; next < cluster::lane_count;) {
      Question<std::size_t> question = [next, visit](ShardCore& core) {
        return visit_step(core, next, visit);
      };
      auto asking = ask(control, shard, std::move(question));
      next = co_await std::move(asking);
    }
  }
}

awaitable<LaneTally> tally_lanes(Control* control) {
  const auto total = std::make_shared<LaneTally>();
  LaneScanner count = [total](const LaneState& lane) {
    const std::uint64_t visited = total->sessions.visited;
    lane.count_sessions(total->sessions);
    count_commands(*total, lane.ledger());
    count_streams(total->streams, lane);
    return static_cast<std::size_t>(total->sessions.visited - visited);
  };
  auto visiting = visit_led_lanes(control, std::move(count));
  co_await std::move(visiting);
  co_return std::move(*total);
}

}  // namespace naru::broker
