// broker/api/erasure/erasure_calls.cpp
#include "broker/api/erasure/erasure_calls.hpp"

#include <bitset>
#include <nlohmann/json.hpp>

#include "broker/api/call/all_nodes.hpp"
#include "broker/fleet/erasure/device_erasure.hpp"
#include "broker/fleet/erasure/message_erasure.hpp"
#include "broker/net/http/reply.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
// NOLINTBEGIN(performance-unnecessary-value-param): coroutines.
namespace {

constexpr std::uint64_t erasure_step_seconds = 20;

// Returns null on failure.
awaitable<std::shared_ptr<DeviceErasure>> erase_device_rows(Control* control,
                                                            const RecordSearch* search) {
  const storage::ErasureScope& scope = search->scope();
  auto erasure = std::make_shared<DeviceErasure>(scope, search->late_arrivals());
  const Patience patience{HttpRequest{}, erasure_step_seconds};
  while (!erasure->is_done()) {
    auto committing = control->commit(control->shard_of(scope.device),
                                      [erasure](ShardCore& core, std::uint64_t request) {
                                        erasure->step(core.lanes(), core.fleet(), request);
                                        return true;
                                      });
    const bool is_committed = co_await std::move(committing);
    if (!is_committed || patience.over()) co_return nullptr;
  }
  co_return erasure;
}

// Every node has all retained messages, and sends its deletions to the others.
awaitable<bool> erase_retained(Control* control, storage::ErasureScope scope,
                               ErasureReport* report) {
  const auto after = std::make_shared<Bytes>();
  const auto found = std::make_shared<ErasureReport>();
  for (std::uint16_t shard = 0; shard < control->shards();) {
    auto committing =
        control->commit(shard, [scope, after, found](ShardCore& core, std::uint64_t request) {
          return core.lanes().clear_retained(
              find_erased_topics(core.lanes(), scope, *after, *found), request);
        });
    const bool is_committed = co_await std::move(committing);
    if (!is_committed) co_return false;
    if (after->empty()) ++shard;
  }
  report->add(*found);
  co_return true;
}

// Returns no lanes on failure.
awaitable<PeerErasure> erase_on_peer(Control* control, std::uint16_t node,
                                     storage::ErasureScope scope) {
  const bool has_report = supports(control->format().version, Feature::measurement_times);
  auto posting = post_to_peer(
      control, node, has_report ? "/v1/internal/erasures?report=true" : "/v1/internal/erasures",
      storage::encode_row(scope), erasure_step_seconds);
  const std::optional<Bytes> answer = co_await std::move(posting);
  PeerErasure erased;
  const bool is_valid = answer && (has_report ? decode_fields(*answer, erased)
                                              : decode_fields(*answer, erased.lanes));
  if (!is_valid) erased = {};
  co_return erased;
}

// A second round finds the lanes that were changing their leader.
awaitable<bool> erase_in_all_lanes(Control* control, RecordSearch* search, ErasureReport* report) {
  std::bitset<cluster::lane_count> erased;
  for (int round = 0; round < 2 && !erased.all(); ++round) {
    auto erasing = erase_in_led_lanes(control, search);
    const std::vector<LaneId> own = co_await std::move(erasing);
    for (const LaneId lane : own) erased.set(lane);
    // A peer of an earlier release would not search that lane.
    if (!erased.test(cluster::lane_of(search->scope().device))) co_return false;
    const std::vector<MemberFacts> members = control->members();
    for (const MemberFacts& member : members) {
      if (member.state == "self" || !member.linked) continue;
      auto posting = erase_on_peer(control, member.number, search->scope());
      const PeerErasure answer = co_await std::move(posting);
      const std::size_t before = erased.count();
      for (const LaneId lane : answer.lanes) {
        if (lane < erased.size()) erased.set(lane);
      }
      if (erased.count() != before) report->add(answer.report);
    }
  }
  report->add(search->report());
  co_return erased.all();
}

}  // namespace

awaitable<std::vector<LaneId>> erase_in_led_lanes(Control* control, RecordSearch* search) {
  std::vector<LaneId> erased;
  auto searching = search->advance(control);
  const Result<void> searched = co_await std::move(searching);
  if (!searched) co_return erased;
  const auto named = std::make_shared<const NamedRecords>(search->named());
  for (std::uint16_t shard = 0; shard < control->shards(); ++shard) {
    const auto led = std::make_shared<std::vector<LaneId>>();
    auto committing = control->commit(
        shard, [scope = search->scope(), named, led](ShardCore& core, std::uint64_t request) {
          *led = erase_stream_records(core.lanes(), scope, *named, request);
          return !led->empty();
        });
    const bool is_committed = co_await std::move(committing);
    if (is_committed) erased.insert(erased.end(), led->begin(), led->end());
  }
  co_return erased;
}

// The stream records go last, because their erasure starts the scrub of everything before it.
awaitable<std::optional<bool>> erase_everywhere(Control* control, RecordSearch* search,
                                                ErasureReport* report) {
  constexpr int pauses_after_disconnect = 15;
  auto erasing = erase_device_rows(control, search);
  const std::shared_ptr<DeviceErasure> first = co_await std::move(erasing);
  if (!first) co_return std::nullopt;
  report->add(first->report());
  if (first->was_connected()) {  // Its last publishes can still be in flight.
    for (int i = 0; i < pauses_after_disconnect; ++i) {
      auto pausing = Patience::pause();
      co_await std::move(pausing);
    }
    auto repeating = erase_device_rows(control, search);
    const std::shared_ptr<DeviceErasure> second = co_await std::move(repeating);
    if (!second) co_return std::nullopt;
    report->add(second->report());
  }
  auto clearing = erase_retained(control, search->scope(), report);
  const bool is_cleared = co_await std::move(clearing);
  if (!is_cleared) co_return std::nullopt;
  auto finishing = erase_in_all_lanes(control, search, report);
  const bool is_finished = co_await std::move(finishing);
  if (!is_finished) co_return std::nullopt;
  co_return first->was_known() || first->was_connected();
}
// NOLINTEND(performance-unnecessary-value-param)

}  // namespace naru::broker
