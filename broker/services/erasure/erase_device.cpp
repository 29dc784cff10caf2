// broker/services/erasure/erase_device.cpp
#include "broker/services/erasure/erase_device.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "broker/calls/ask.hpp"
#include "broker/calls/peer_call.hpp"
#include "broker/calls/query_times.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/services/erasure/erasure_calls.hpp"
#include "broker/services/erasure/erasure_json.hpp"
#include "broker/session/context/device_names.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/base/limits.hpp"
#include "storage/base/log.hpp"
#include "storage/kv/kv_store.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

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

}  // namespace

bool is_erasable_id(BytesView device) {
  return !device.empty() && device.size() <= limits::stream_key_bytes &&
         device.find('\0') == BytesView::npos && !is_group(device);
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<Served<EraseDevice::Reply>> EraseDevice::serve(Call call, Request scope) {
  Control* const control = call.control;
  auto asking = ask<DeviceClients>(control, 0, [device = scope.device](ShardCore& core) {
    return clients_of_device(core.settings(), device);
  });
  const DeviceClients clients = co_await std::move(asking);
  if (clients.is_bridge)
    co_return std::unexpected{
        refuse(409, "this client is a bridge; remove its connection section first")};
  auto counting = ask_store<bool>(
      control, [lane = cluster::lane_of(scope.device)](const storage::KvStore& store) {
        return has_room_for_erasure(store, lane);
      });
  const bool has_room = co_await std::move(counting);
  if (!has_room)
    co_return std::unexpected{refuse(
        429, "1,000 erasures are pending; try again when the node has logged store_scrubbed")};

  RecordSearch search{scope};
  auto searching = search.advance(control);  // A range with too many late records erases nothing.
  const Result<void> searched = co_await std::move(searching);
  if (!searched) co_return std::unexpected{refuse(searched.error())};
  std::vector<Json> of_programs;  // They go first, or they could write the device's state again.
  for (const Bytes& id : clients.programs) {
    Request program = scope;
    program.device = id;
    const Served<Reply> erased = co_await call_owner<EraseDevice>(call, id, std::move(program));
    if (!erased) co_return erased;
    of_programs.push_back(parse_json(erased->report).value_or(Json::object()));
  }
  ErasureReport report;
  const std::optional<bool> was_known = co_await erase_everywhere(control, &search, &report);
  if (!was_known) {
    co_return std::unexpected{
        refuse(503,
               "the erasure is incomplete, because a lane has no leader or no disk space; see "
               "naru status, and repeat the request")};
  }
  log(Severity::notice, "device_erased",
      {{"device", scope.device}, {"scope", scope.is_whole() ? "all" : "range"}});
  Json answer = erasure_json(scope, *was_known, report, clients.may_use_https);
  for (const Json& each : of_programs) add_erasure_json(answer, each);
  co_return Reply{dump(answer)};
}

HttpRequest EraseDevice::to_request(const Request& scope) {
  HttpRequest request = make_request("DELETE", write_path({"v1", "devices", scope.device}));
  if (!scope.is_whole()) {
    set_parameter(request, "from", std::to_string(scope.from));
    set_parameter(request, "to", std::to_string(scope.to));
  }
  if (scope.any_key) set_parameter(request, "any_key", "true");
  return request;
}

std::optional<EraseDevice::Request> EraseDevice::from_request(const HttpRequest& request) {
  const Result<QueryTimes> times = query_times(request.query);
  if (!times) return std::nullopt;
  return Request{request.path[2], times->from, times->to, request.query.contains("any_key")};
}

HttpResponse EraseDevice::to_response(const Reply& erased) { return {200, erased.report, {}}; }

std::optional<EraseDevice::Reply> EraseDevice::from_response(const HttpResponse& response) {
  return Reply{response.body};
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
