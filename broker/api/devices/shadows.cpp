// broker/api/devices/shadows.cpp
//
// The routes of AWS IoT device shadows. Requests and responses are the documents of AWS.
#include <nlohmann/json.hpp>

#include "broker/api/devices/device_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/fleet/aws_iot/lane_shadows.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

HttpResponse shadow_response(LaneShadows::Verdict verdict) {
  if (verdict.status != 200) return refuse(verdict.status, verdict.text);
  return {200, std::move(verdict.text), {}};
}

LaneShadows::Verdict shadows_are_off() { return {404, "shadows are off; set 'aws_iot true'"}; }

Answer change_shadow(Call call, AwsRequest::Kind kind) {
  const Bytes thing = call.request.path[2];
  if (const auto checked = check_device(thing); !checked) co_return refuse(checked.error());
  const auto verdict = std::make_shared<LaneShadows::Verdict>(shadows_are_off());
  std::function<bool(ShardCore&, std::uint64_t)> run =
      [verdict, kind, thing, name = text_parameter(call.request.query, "shadow"),
       body = call.request.body](ShardCore& core, std::uint64_t request) {
        if (!core.settings().fleet.aws_iot) return false;
        if (core.lanes().decides(thing, request)) {
          *verdict = core.shadows().change({kind, thing, name}, body, request);
        }
        return true;
      };
  const bool is_committed =
      co_await call.control->commit(call.control->shard_of(thing), std::move(run));
  co_return is_committed ? shadow_response(std::move(*verdict)) : not_committed();
}

}  // namespace

// GET /v1/devices/DEVICE/shadow?shadow=
Answer get_shadow(Call call) {
  const Bytes thing = call.request.path[2];
  Question<HttpResponse> question = [thing, name = text_parameter(call.request.query, "shadow"),
                                     now = call.control->wall()](ShardCore& core) {
    if (!core.settings().fleet.aws_iot) return shadow_response(shadows_are_off());
    LaneState& lane = core.lanes().lane(cluster::lane_of(thing));
    return shadow_response(LaneShadows::get(lane, {thing, name}, now));
  };
  return ask(call.control, call.control->shard_of(thing), std::move(question));
}

// POST /v1/devices/DEVICE/shadow?shadow=
Answer update_shadow(Call call) {
  return change_shadow(std::move(call), AwsRequest::Kind::shadow_update);
}

// DELETE /v1/devices/DEVICE/shadow?shadow=
Answer delete_shadow(Call call) {
  return change_shadow(std::move(call), AwsRequest::Kind::shadow_delete);
}

// GET /v1/devices/DEVICE/shadows
Answer list_shadows(Call call) {
  const Bytes thing = call.request.path[2];
  Question<std::vector<Bytes>> question = [thing](ShardCore& core) {
    return LaneShadows::names(core.lanes().lane(cluster::lane_of(thing)), thing);
  };
  const std::vector<Bytes> names = co_await ask<std::vector<Bytes>>(
      call.control, call.control->shard_of(thing), std::move(question));
  co_return reply(Json{{"results", names}, {"timestamp", aws_seconds(call.control->wall())}});
}

}  // namespace naru::broker
