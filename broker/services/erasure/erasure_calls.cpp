// broker/services/erasure/erasure_calls.cpp
#include "broker/services/erasure/erasure_calls.hpp"

#include "broker/calls/peer_call.hpp"
#include "broker/fleet/erasure/device_erasure.hpp"
#include "broker/fleet/erasure/message_erasure.hpp"
#include "broker/net/http/reply.hpp"
#include "broker/session/front/front.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
// NOLINTBEGIN(performance-unnecessary-value-param): coroutines.
namespace {

constexpr std::uint64_t erasure_step_seconds = 20;

// A refusal has the device's address and user name.
void erase_refusal(RecentRefusals& refusals, const storage::ErasureScope& scope) {
  const RecentRefusals::Refusal* const refusal = refusals.find(scope.device);
  if (refusal != nullptr && scope.contains(refusal->at)) refusals.forget(scope.device);
}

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

awaitable<bool> erase_in_all_lanes(Control* control, RecordSearch* search, ErasureReport* report) {
  LaneSet left = ~LaneSet{};
  const std::vector<LaneId> own = co_await erase_in_led_lanes(control, search);
  for (const LaneId lane : own) left.reset(lane);
  // The erasure of the device's rows has relied on leading its lane.
  if (left[cluster::lane_of(search->scope().device)]) co_return false;
  report->add(search->report());
  LaneCall wanted{
      .call = outgoing_call(own_call(control), encode_request<EraseRecords>(search->scope()), 0),
      .serve = answer_call<EraseRecords>};
  // A leader omits a lane whose commit has failed, so that lane gets a second attempt.
  for (int attempt = 0; attempt < 2 && left.any(); ++attempt) {
    wanted.lanes = left;
    const auto replies = decode_replies<EraseRecords>(co_await call_lanes(wanted));
    for (const auto& part : replies.parts) {
      const LaneSet before = left;
      for (const LaneId lane : part.reply.lanes) left.reset(lane);
      if (left != before) report->add(part.reply.report);
    }
  }
  co_return left.none();
}

}  // namespace

awaitable<std::vector<LaneId>> erase_in_led_lanes(Control* control, RecordSearch* search) {
  std::vector<LaneId> erased;
  const std::size_t known_arrivals = search->late_arrivals().size();
  const Result<void> searched = co_await search->advance(control);
  if (!searched) co_return erased;
  // Only its record shows that a value of the state is from a late upload, so the value goes first.
  if (search->late_arrivals().size() != known_arrivals) {
    const std::shared_ptr<DeviceErasure> rows = co_await erase_device_rows(control, search);
    if (!rows) co_return erased;
  }
  const auto named = std::make_shared<const NamedRecords>(search->named());
  for (std::uint16_t shard = 0; shard < control->shards(); ++shard) {
    const auto led = std::make_shared<std::vector<LaneId>>();
    auto committing = control->commit(
        shard, [scope = search->scope(), named, led](ShardCore& core, std::uint64_t request) {
          erase_refusal(core.front().refusals(), scope);
          core.lanes().parts().reconnects.forget(scope.device);  // It has addresses too.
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
  const std::shared_ptr<DeviceErasure> first = co_await erase_device_rows(control, search);
  if (!first) co_return std::nullopt;
  report->add(first->report());
  if (first->was_connected()) {  // Its last publishes can still be in flight.
    co_await Patience::pause(pauses_after_disconnect);
    const std::shared_ptr<DeviceErasure> second = co_await erase_device_rows(control, search);
    if (!second) co_return std::nullopt;
    report->add(second->report());
  }
  const bool is_cleared = co_await erase_retained(control, search->scope(), report);
  if (!is_cleared) co_return std::nullopt;
  const bool is_finished = co_await erase_in_all_lanes(control, search, report);
  if (!is_finished) co_return std::nullopt;
  co_return first->was_known() || first->was_connected();
}
// NOLINTEND(performance-unnecessary-value-param)

HttpRequest EraseRecords::to_request(const Request& scope) {
  // A node of release 0.5.0 omits its report without the parameter.
  return make_request("POST", "/v1/internal/erasures?report=true", storage::encode_row(scope));
}

std::optional<EraseRecords::Request> EraseRecords::from_request(const HttpRequest& request) {
  Request scope;
  if (!storage::decode_row(request.body, scope)) return std::nullopt;
  return scope;
}

HttpResponse EraseRecords::to_response(const Reply& erased) {
  HttpResponse response{200, {}, {}, "application/octet-stream"};
  encode_fields(erased, response.body);
  return response;
}

std::optional<EraseRecords::Reply> EraseRecords::from_response(const HttpResponse& response) {
  Reply erased;
  if (!decode_fields(response.body, erased)) return std::nullopt;
  return erased;
}

}  // namespace naru::broker
