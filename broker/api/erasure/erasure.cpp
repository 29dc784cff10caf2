// broker/api/erasure/erasure.cpp
//
// DELETE /v1/devices/DEVICE
#include <algorithm>
#include <nlohmann/json.hpp>

#include "broker/api/call/ask.hpp"
#include "broker/api/call/query_times.hpp"
#include "broker/api/erasure/erasure_calls.hpp"
#include "broker/api/erasure/erasure_json.hpp"
#include "broker/api/erasure/erasure_routes.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/date_alone.hpp"
#include "storage/base/limits.hpp"
#include "storage/base/log.hpp"
#include "storage/kv/kv_store.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

bool is_erasable_id(BytesView device) {
  return !device.empty() && device.size() <= limits::stream_key_bytes &&
         device.find('\0') == BytesView::npos && !is_group(device);
}

// Any doubt about the range is an error, because a request without one erases everything.
Result<storage::ErasureScope> read_erasure_scope(const HttpRequest& request) {
  constexpr WallMillis millis_min = 100'000'000'000;  // Today's Unix seconds are below this.
  const auto invalid = [](const Bytes& text) {
    return Error{Errc::invalid, text + "; nothing was erased"};
  };
  const Query& query = request.query;
  if (!is_erasable_id(request.path[2]))
    return invalid("this is not a device id of at most 512 bytes");
  if (!request.body.empty())
    return invalid("an erasure takes no body, so give from and to in the query");
  if (query.empty() && request.target.find('?') != Bytes::npos)
    return invalid("the query is empty, so give from and to or omit the '?'");
  for (const auto& [name, value] : query) {
    if (name != "from" && name != "to" && name != "any_key")
      return invalid("query parameter '" + name.substr(0, 80) +
                     "' is not one of from, to and any_key");
    if (value.empty()) return invalid("query parameter '" + name + "' is empty");
  }
  if (query.contains("from") != query.contains("to"))
    return invalid("a range needs both from and to");
  const Result<QueryTimes> times = query_times(query);
  if (!times) return invalid(times.error().text);
  if (query.contains("to") && is_date_alone(query.find("to")->second))
    return invalid("to: a date alone means 00:00 and would spare that day, so add a time of day");
  if (times->to < millis_min || (times->from != 0 && times->from < millis_min))
    return invalid("from and to must be Unix milliseconds, not seconds");
  const Result<bool> any_key = flag_parameter(query, "any_key");
  if (!any_key) return invalid(any_key.error().text);
  storage::ErasureScope scope{request.path[2], times->from, times->to, *any_key};
  if (query.contains("to") && scope.is_whole()) --scope.to;  // A range never ends the session.
  return scope;
}

bool has_room_for_erasure(const storage::KvStore& store, LaneId lane) {
  constexpr std::size_t pending_max = 1'000;
  std::size_t count = 0;
  const auto rows = store.scan(storage::Family::stream, storage::erasure_key(lane, 1),
                               storage::erasure_key(lane, UINT64_MAX));
  for (; rows->valid(); rows->next()) ++count;
  return count < pending_max;
}

HttpResponse report_erasure(const storage::ErasureScope& scope, bool was_known,
                            const ErasureReport& report) {
  log(Severity::notice, "device_erased",
      {{"device", scope.device}, {"scope", scope.is_whole() ? "all" : "range"}});
  return reply(erasure_json(scope, was_known, report));
}

}  // namespace

std::optional<HttpResponse> check_erasure(HttpRequest& request) {
  const auto scope = read_erasure_scope(request);
  if (!scope) return refuse(scope.error());
  if (scope->any_key && !request.grant.devices.empty() && request.grant.devices != "*")
    return refuse(
        403, "any_key can erase the records of other devices; use a token for the whole fleet");
  return std::nullopt;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
Answer erase_device(Call call) {
  Control* const control = call.control;
  const auto scope = read_erasure_scope(call.request);
  if (!scope) co_return refuse(scope.error());
  auto asking = ask<bool>(control, 0, [device = scope->device](ShardCore& core) {
    return std::ranges::count(core.settings().bridge_clients, device) != 0;
  });
  const bool is_bridge = co_await std::move(asking);
  if (is_bridge)
    co_return refuse(409, "this client is a bridge; remove its connection section first");
  auto counting = ask_store<bool>(
      control, [lane = cluster::lane_of(scope->device)](const storage::KvStore& store) {
        return has_room_for_erasure(store, lane);
      });
  const bool has_room = co_await std::move(counting);
  if (!has_room)
    co_return refuse(
        429, "1,000 erasures are pending; try again when the node has logged store_scrubbed");

  RecordSearch search{*scope};
  auto searching = search.advance(control);  // A range with too many late records erases nothing.
  const Result<void> searched = co_await std::move(searching);
  if (!searched) co_return refuse(searched.error());
  ErasureReport report;
  auto erasing = erase_everywhere(control, &search, &report);
  const std::optional<bool> was_known = co_await std::move(erasing);
  if (was_known) co_return report_erasure(*scope, *was_known, report);
  co_return refuse(503,
                   "the erasure is incomplete, because a lane has no leader or no disk space; see "
                   "naru status, and repeat the request");
}

// POST /v1/internal/erasures
// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
Answer answer_erasure_peer(Call call) {
  storage::ErasureScope scope;
  if (!storage::decode_row(call.request.body, scope) || !is_erasable_id(scope.device))
    co_return refuse(400, "the body is not a valid erasure");
  RecordSearch search{std::move(scope)};
  auto erasing = erase_in_led_lanes(call.control, &search);
  const std::vector<LaneId> lanes = co_await std::move(erasing);
  HttpResponse response;
  response.type = "application/octet-stream";
  if (call.request.query.contains("report")) {
    encode_fields(PeerErasure{lanes, search.report()}, response.body);
  } else {
    encode_fields(lanes, response.body);
  }
  co_return response;
}

}  // namespace naru::broker
