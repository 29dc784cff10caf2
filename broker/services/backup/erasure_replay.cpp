// broker/services/backup/erasure_replay.cpp
#include "broker/services/backup/erasure_replay.hpp"

#include <algorithm>

#include "broker/calls/ask.hpp"
#include "broker/calls/peer_call.hpp"
#include "broker/fleet/alert/watch_rows.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/services/erasure/erase_device.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// Returns when the device last connected, 0 if it never has, or nothing if another node leads it.
std::optional<WallMillis> last_return_of(ShardCore& core, BytesView device) {
  const LaneId lane = cluster::lane_of(device);
  if (!core.lanes().context().decides(lane)) return std::nullopt;
  const PresenceRow row =
      core.fleet().presence().describe(core.lanes().lane(lane), device).value_or(PresenceRow{});
  // A device behind a gateway has no connection of its own.
  return row.connected_at != 0 ? row.connected_at : row.last_seen;
}

// A whole erasure refuses later uploads of everything that was measured until now. The device may
// still hold what it has measured since `end`.
awaitable<bool> shorten_erased_time(Control* control, Bytes erased, WallMillis end) {
  const std::uint16_t shard = control->shard_of(erased);
  return control->commit(
      shard, [device = std::move(erased), end](ShardCore& core, std::uint64_t request) {
        LaneShard& lanes = core.lanes();
        if (!lanes.decides(device, request)) return true;
        LaneState& lane = lanes.lane(cluster::lane_of(device));
        TimelineRow timeline = WatchRows{lanes.parts().rows, lane, device}.load_timeline();
        timeline.erased = {};
        add_erased_range(timeline.erased, {0, end});
        UnitDraft unit{lanes.context().units};
        lanes.parts().rows.put(lane, {DeviceRowKind::timeline, device},
                               storage::encode_row(timeline), unit);
        unit.submit(true);
        lanes.await_commits(device, request);
        return true;
      });
}

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<Served<RepeatErasure::Reply>> RepeatErasure::serve(Call call, Request request) {
  const Decision decision = decode_decision(request.decision).value_or(Decision{});
  if (!decision.erasure) co_return std::unexpected{refuse(400, "the erasure is malformed")};
  storage::ErasureScope scope = *decision.erasure;
  Control* const control = call.control;
  auto asking = ask<std::optional<WallMillis>>(
      control, control->shard_of(scope.device),
      [device = scope.device](ShardCore& core) { return last_return_of(core, device); });
  const std::optional<WallMillis> returned_at = co_await std::move(asking);
  if (!returned_at) co_return std::unexpected{refuse(503, "a lane is changing its leader")};
  // A device that has returned keeps what it has sent since, so it only loses a range.
  if (!scope.is_whole() || *returned_at > decision.at) {
    scope.from = std::min(scope.from, decision.at);
    scope.to = std::min(scope.to, decision.at);
  }
  Served<EraseDevice::Reply> erased = co_await EraseDevice::serve(std::move(call), scope);
  if (!erased) co_return std::unexpected{std::move(erased.error())};
  if (scope.is_whole()) {
    const bool is_shortened = co_await shorten_erased_time(control, scope.device, decision.at);
    if (!is_shortened) co_return std::unexpected{not_committed()};
  }
  co_return Reply{};
}

std::vector<std::pair<Bytes, Decision>> ErasureReplay::pending() const {
  std::vector<std::pair<Bytes, Decision>> found;
  if (const auto& records = mirror_.records()) {
    storage::each_definition(
        *records, pending_erasure_kind, [&found](const Bytes& name, const Bytes& value) {
          found.emplace_back(name, decode_decision(value).value_or(Decision{}));
        });
  }
  std::ranges::sort(found, {}, [](const auto& each) { return each.second.at; });
  return found;
}

awaitable<bool> ErasureReplay::try_all() {
  const std::vector<std::pair<Bytes, Decision>> erasures = pending();
  for (const auto& each : erasures) {
    if (call_.request.abandoned() || call_.control->home_elsewhere(RecordSet::key) != 0) break;
    const Bytes device = each.second.erasure.value_or(storage::ErasureScope{}).device;
    const RepeatErasure::Request request{encode_decision(each.second)};
    const Served<RepeatErasure::Reply> erased =
        co_await call_owner<RepeatErasure>(call_, device, request);
    if (!erased) {
      failure_ = reason_of(erased.error());
      continue;
    }
    RecordSet::Change change{Bytes{pending_erasure_kind}, each.first, std::nullopt, std::nullopt};
    co_await commit_record(call_.control, std::move(change), call_.request.abandoned);
  }
  if (erasures.empty()) co_return true;
  co_await call_.mirror->refresh();
  co_return false;
}

awaitable<void> ErasureReplay::run() {
  constexpr unsigned first_copy_moments = 5, retry_moments = 50;
  while (!call_.request.abandoned()) {
    const bool has_copy = mirror_.records() != nullptr;
    const bool is_done = co_await try_all();
    if (has_copy && is_done) break;
    co_await Patience::pause(has_copy ? retry_moments : first_copy_moments);
  }
}

Bytes ErasureReplay::problem() const {
  const std::size_t count = pending().size();
  if (count == 0) return {};
  return "the restore has brought back erased data, which the broker is erasing again; sinks "
         "wait for that; erasures left: " +
         std::to_string(count) + (failure_.empty() ? "" : "; " + failure_);
}

}  // namespace naru::broker
