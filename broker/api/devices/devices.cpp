// broker/api/devices/devices.cpp
//
// /v1/devices: presence, and each device's state.
#include <nlohmann/json.hpp>

#include "broker/api/call/list_pieces.hpp"
#include "broker/api/devices/device_list.hpp"
#include "broker/api/devices/device_routes.hpp"
#include "broker/api/devices/position_list.hpp"
#include "broker/api/devices/unknown_names.hpp"
#include "broker/calls/ask.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/services/commands/command_request.hpp"

namespace naru::broker {
namespace {

using StateChange =
    std::function<LaneDeviceStates::Verdict(LaneDeviceStates&, std::uint64_t request)>;

Answer change_state(Control* control, Bytes device, StateChange change) {
  const auto verdict = std::make_shared<LaneDeviceStates::Verdict>();
  std::function<bool(ShardCore&, std::uint64_t)> run = [device, change, verdict](
                                                           ShardCore& core, std::uint64_t request) {
    if (core.lanes().decides(device, request)) *verdict = change(core.fleet().states(), request);
    return true;
  };
  const bool is_committed = co_await control->commit(control->shard_of(device), std::move(run));
  if (!is_committed) co_return not_committed();
  if (verdict->status != 200) co_return refuse(verdict->status, verdict->text);
  co_return HttpResponse{200, std::move(verdict->text), {}};
}

HttpResponse no_such_device(BytesView device) {
  return refuse(404, "there is no device '" + Bytes{device.substr(0, 80)} +
                         "': it has never connected, or has been forgotten");
}

}  // namespace

// GET /v1/devices?connected=&prefix=&search=&find=&near=&where=&tag=&signals=&sort=&limit=&after=
Answer list_devices(Call call) {
  auto query = parse_device_query(call.request.query);
  if (!query) co_return refuse(query.error());
  query->may_end_early = !piece_request(call.request).is_whole;
  auto filter = parse_device_filter(call.request.target);
  if (!filter) co_return refuse(filter.error());
  query->filter = std::move(*filter);
  std::optional<HttpResponse> refusal =
      co_await refuse_unknown_zones(call.control, text_parameter(call.request.query, "where"));
  if (refusal) co_return std::move(*refusal);
  std::vector<Json> parts;
  for (std::uint16_t shard = 0; shard < call.control->shards(); ++shard) {
    Json part = co_await device_page(call.control, shard, *query);
    parts.push_back(std::move(part));
  }
  co_return reply(merge_devices(parts, call.request.query));
}

// GET /v1/unknown-names?where=
Answer list_unknown_names(Call call) {
  const Bytes where = text_parameter(call.request.query, "where");
  std::optional<HttpResponse> refusal = co_await refuse_unknown_zones(call.control, where);
  if (refusal) co_return std::move(*refusal);
  const Bytes& granted = call.request.grant.devices;
  auto checking =
      warn_of_unknown_names(call.control, "where", where, granted.empty() ? "*" : granted);
  const std::vector<Bytes> warnings = co_await std::move(checking);
  co_return reply(Json{{"warnings", warnings}});
}

// GET /v1/positions?find=&where=&tag=&after=
Answer list_positions(Call call) {
  constexpr std::size_t documents_per_page = 2'000;
  const auto first = number_parameter(call.request.query, "after", {0, cluster::lane_count, 0});
  if (!first) co_return refuse(400, "after must be the `next` of the previous page");
  const auto filter = parse_device_filter(call.request.target);
  if (!filter) co_return refuse(filter.error());
  std::optional<HttpResponse> refusal =
      co_await refuse_unknown_zones(call.control, text_parameter(call.request.query, "where"));
  if (refusal) co_return std::move(*refusal);
  Question<Json> question = [wanted = *filter, lane = static_cast<std::size_t>(*first),
                             share = documents_per_page / call.control->shards()](ShardCore& core) {
    return position_page(core, wanted, lane, share);
  };
  const std::vector<Json> parts = co_await ask_all<Json>(call.control, std::move(question));
  co_return reply(merge_positions(parts, call.request.query));
}

// GET /v1/devices/DEVICE
Answer get_device(Call call) {
  const Bytes device = call.request.path[2];
  Question<Json> question = [device](ShardCore& core) { return device_json(core, device); };
  const Json found =
      co_await ask<Json>(call.control, call.control->shard_of(device), std::move(question));
  co_return found.is_null() ? no_such_device(device) : reply(found);
}

// GET /v1/devices/DEVICE/state
Answer get_state(Call call) {
  const Bytes device = call.request.path[2];
  Question<HttpResponse> question = [device](ShardCore& core) {
    LaneState& lane = core.lanes().lane(cluster::lane_of(device));
    const Bytes* const row = lane.devices().find({DeviceRowKind::state, device});
    const bool is_known = row != nullptr || core.fleet().presence().describe(lane, device);
    if (!is_known) return no_such_device(device);
    const Result<DeviceState> state = decode_state(row);
    return state ? HttpResponse{200, state->json(device), {}} : refuse(500, state.error().text);
  };
  return ask(call.control, call.control->shard_of(device), std::move(question));
}

// PATCH /v1/devices/DEVICE/state
Answer patch_state(Call call) {
  const Bytes device = call.request.path[2];
  if (const auto checked = check_device(device); !checked) co_return refuse(checked.error());
  auto update = parse_state_update(call.request.body);
  if (!update)
    co_return refuse(update.error().code == Errc::no_space ? 413 : 400, update.error().text);
  StateChange change = [device, update = std::move(*update)](LaneDeviceStates& states,
                                                             std::uint64_t request) {
    return states.update(device, update, request);
  };
  HttpResponse response = co_await change_state(call.control, device, std::move(change));
  co_return response;
}

// DELETE /v1/devices/DEVICE/state
Answer delete_state(Call call) {
  const Bytes device = call.request.path[2];
  return change_state(call.control, device,
                      [device](LaneDeviceStates& states, std::uint64_t request) {
                        return states.erase(device, request);
                      });
}

}  // namespace naru::broker
