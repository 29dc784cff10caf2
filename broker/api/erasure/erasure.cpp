// broker/api/erasure/erasure.cpp
//
// DELETE /v1/devices/DEVICE
#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "broker/api/erasure/erasure_calls.hpp"
#include "broker/api/erasure/erasure_json.hpp"
#include "broker/api/erasure/erasure_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/lane_calls.hpp"
#include "broker/calls/query_times.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/services/backup/decision_notes.hpp"
#include "broker/session/context/device_names.hpp"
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
    return invalid("the query is empty, so give from and to, or all=true");
  for (const auto& [name, value] : query) {
    if (name != "from" && name != "to" && name != "any_key")
      return invalid("query parameter '" + name.substr(0, 80) +
                     "' is not one of from, to, all and any_key");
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

// Removes `all` from the request, because the node that it is forwarded to refuses it. Returns
// nothing if the request has none.
Result<std::optional<bool>> take_all_parameter(HttpRequest& request) {
  if (!request.query.contains("all")) return std::optional<bool>{};
  const Bytes value{text_parameter(request.query, "all")};
  const auto target = parse_target(request.target);
  if ((value != "true" && value != "false") || (target && target->conflicting.contains("all")))
    return Error{Errc::invalid,
                 "query parameter 'all' must be either true or false; nothing was erased"};
  request.target.resize(std::min(request.target.find('?'), request.target.size()));
  for (const auto& [name, other] : std::exchange(request.query, {})) {
    if (name != "all") set_parameter(request, name, other);
  }
  return std::optional{value == "true"};
}

bool has_room_for_erasure(const storage::KvStore& store, LaneId lane) {
  constexpr std::size_t pending_max = 1'000;
  std::size_t count = 0;
  const auto rows = store.scan(storage::Family::stream, storage::erasure_key(lane, 1),
                               storage::erasure_key(lane, UINT64_MAX));
  for (; rows->valid(); rows->next()) ++count;
  return count < pending_max;
}

// What the configuration says about a device's connections.
struct DeviceClients {
  bool is_bridge = false, may_use_https = false;
  std::vector<Bytes> programs{};  // Its client ids with a suffix.
};

DeviceClients clients_of_device(const ShardSettings& settings, const Bytes& device) {
  const FleetSettings& fleet = settings.fleet;
  DeviceClients clients{std::ranges::count(settings.bridge_clients, device) != 0, fleet.aws_iot};
  if (strip_program_suffix(fleet, device) != device) return clients;
  for (const Bytes& suffix : fleet.client_id_suffixes) {
    Bytes id = device + suffix;
    if (is_erasable_id(id) && device_of_client(fleet, id) == device)
      clients.programs.push_back(std::move(id));
  }
  return clients;
}

Answer erase_program(const Call* call, Bytes id) {
  Call own = call->derive("DELETE", write_path({"v1", "devices", id}));
  for (const auto& [name, value] : call->request.query) set_parameter(own.request, name, value);
  return call_lane(std::move(own), std::move(id), erase_device);
}

HttpResponse report_erasure(const storage::ErasureScope& scope, Json answer,
                            const std::vector<Json>& of_programs) {
  log(Severity::notice, "device_erased",
      {{"device", scope.device}, {"scope", scope.is_whole() ? "all" : "range"}});
  for (const Json& each : of_programs) add_erasure_json(answer, each);
  return reply(answer);
}

}  // namespace

std::optional<HttpResponse> check_erasure(HttpRequest& request) {
  const Result<std::optional<bool>> all = take_all_parameter(request);
  if (!all) return refuse(all.error());
  const auto scope = read_erasure_scope(request);
  if (!scope) return refuse(scope.error());
  if (!scope->is_whole() && all->value_or(false))
    return refuse(400,
                  "all=true contradicts from and to, so omit one or the other; nothing was erased");
  if (scope->is_whole() && !all->value_or(false))
    return refuse(
        400, "an erasure needs from and to, or all=true for the whole device; nothing was erased");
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
  auto asking = ask<DeviceClients>(control, 0, [device = scope->device](ShardCore& core) {
    return clients_of_device(core.settings(), device);
  });
  const DeviceClients clients = co_await std::move(asking);
  if (clients.is_bridge)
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
  std::vector<Json> of_programs;  // They go first, or they could write the device's state again.
  for (const Bytes& id : clients.programs) {
    HttpResponse response = co_await erase_program(&call, id);
    if (response.status != 200) co_return response;
    of_programs.push_back(parse_json(response.body).value_or(Json::object()));
  }
  ErasureReport report;
  const std::optional<bool> was_known = co_await erase_everywhere(control, &search, &report);
  if (was_known)
    co_return report_erasure(
        *scope, erasure_json(*scope, *was_known, report, clients.may_use_https), of_programs);
  co_return refuse(503,
                   "the erasure is incomplete, because a lane has no leader or no disk space; see "
                   "naru status, and repeat the request");
}

Answer note_erasure(Call call, HttpResponse response) {
  const auto scope = read_erasure_scope(call.request);
  if (response.status != 200 || !scope) co_return response;
  Decision decision{.erasure = *scope};
  const bool is_noted = co_await note_decision(std::move(call), std::move(decision));
  if (is_noted) co_return response;
  co_return refuse(503,
                   "the data is erased, but a restore would bring it back, because the erasure "
                   "could not be noted; see naru status, and repeat the request");
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<Served<EraseRecords::Reply>> EraseRecords::serve(Call call, Request scope) {
  if (!is_erasable_id(scope.device))
    co_return std::unexpected{refuse(400, "the body is not a valid erasure")};
  RecordSearch search{std::move(scope)};
  Reply erased;
  erased.lanes = co_await erase_in_led_lanes(call.control, &search);
  erased.report = search.report();
  co_return erased;
}

}  // namespace naru::broker
