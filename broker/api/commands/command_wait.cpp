// broker/api/commands/command_wait.cpp
//
// The part of POST /v1/devices/DEVICE/commands that runs on the node that the client asked. That
// node does the waiting, so a wait outlasts a change of the lane's leader.
#include <nlohmann/json.hpp>

#include "broker/api/commands/command_routes.hpp"
#include "broker/calls/lane_calls.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/services/commands/request_caller.hpp"
#include "broker/session/command/ledger.hpp"

namespace naru::broker {
namespace {

constexpr NumberRange command_wait{0, wait_seconds_max, 0};

bool is_final(const Json& command) {
  const auto state = command_state(command.at("state").get_ref<const Bytes&>());
  return state && has_ended(*state);
}

// Long-polls for a second, after which the caller checks its own deadline.
Call next_state_call(const Call& call, const Json& command) {
  return call.derive("GET", write_path(call.request.path) +
                                write_path({command.at("id").get<Bytes>()}) +
                                "?wait=1&version=" + command.at("version").dump());
}

// Adds `warnings` to a command whose expiry is the end of the caller's token.
HttpResponse warn_of_cut_expiry(const HttpRequest& request, HttpResponse accepted) {
  const WallMillis ends_at = caller_of(request).sender.ends_at;
  std::optional<Json> command = ends_at != 0 ? parse_json(accepted.body) : std::nullopt;
  if (!command || command->at("expires_at").get<WallMillis>() < ends_at) return accepted;
  (*command)["warnings"].push_back(expiry_is_cut);
  return reply(*command, accepted.status);
}

}  // namespace

std::optional<HttpResponse> prepare_command(HttpRequest& request) {
  const auto wait = number_parameter(request.query, "wait", command_wait);
  return wait ? use_idempotency_key(request) : refuse(wait.error());
}

std::optional<HttpResponse> use_idempotency_key(HttpRequest& request) {
  if (!request.idempotency_key) return std::nullopt;
  BytesView key = *request.idempotency_key;
  // The header is defined as a quoted string, but most clients send it bare.
  if (key.size() >= 2 && key.front() == '"' && key.back() == '"')
    key = key.substr(1, key.size() - 2);
  if (!check_command_id(key)) {
    return refuse(400,
                  "Idempotency-Key must be 1 to 256 bytes of UTF-8 without '/', '+' and '#', and "
                  "not '.' or '..'");
  }
  auto body = parse_json(request.body);
  if (!body || !body->is_object()) return std::nullopt;  // The route rejects it.
  Json& id = (*body)["id"];
  if (!id.is_null() && id != Json(key)) {
    return refuse(400, "id and Idempotency-Key differ; send only one of them");
  }
  id = key;
  request.body = dump(*body);
  return std::nullopt;
}

std::optional<HttpResponse> screen_campaign(HttpRequest& request) {
  constexpr std::size_t campaign_bytes_max = 3 << 20;  // A link carries messages of up to 4 MiB.
  if (auto refusal = use_idempotency_key(request)) return refusal;
  if (request.body.size() <= campaign_bytes_max) return std::nullopt;
  return refuse(413, "a campaign can have at most 3 MiB; select the devices by a pattern or a tag");
}

Answer await_final_state(Call call, HttpResponse accepted) {
  const std::uint64_t wait = *number_parameter(call.request.query, "wait", command_wait);
  if (accepted.status >= 300) co_return accepted;
  const Patience patience{call.request, wait};
  std::optional<Json> command = wait != 0 ? parse_json(accepted.body) : std::nullopt;
  while (command && !is_final(*command) && !patience.over()) {
    Call poll = next_state_call(call, *command);
    poll.request.abandoned = [patience] { return patience.over(); };
    HttpResponse response = co_await call_lane(std::move(poll), call.request.path[2], get_command);
    if (response.status == 200) {
      accepted.body = std::move(response.body);
      command = parse_json(accepted.body);
    } else {  // The lane may be changing its leader.
      co_await Patience::pause();
    }
  }
  co_return warn_of_cut_expiry(call.request, std::move(accepted));
}

}  // namespace naru::broker
