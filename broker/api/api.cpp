#include "broker/api/api.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/api/change_scope.hpp"
#include "broker/api/clients/client_routes.hpp"
#include "broker/api/command_limit.hpp"
#include "broker/api/devices/device_routes.hpp"
#include "broker/api/json_body.hpp"
#include "broker/api/own_ids.hpp"
#include "broker/api/time_limit.hpp"
#include "broker/calls/full_disk.hpp"
#include "broker/net/http/query_warning.hpp"
#include "broker/services/audit/audit_log.hpp"
#include "broker/services/commands/request_caller.hpp"

namespace naru::broker {

namespace {

Bytes written(const std::vector<Bytes>& path) {
  Bytes text;
  for (const Bytes& segment : path) text.append("/").append(segment);
  return text.empty() ? "/" : text;
}

HttpResponse refuse_route(const HttpRequest& request, Bytes allow) {
  const Bytes path = written(request.path);
  if (allow.empty()) {
    return refuse(404,
                  "unknown path " + path + "; see the API guide, or start with GET /v1/status");
  }
  HttpResponse response =
      refuse(405, request.method + " is not allowed for " + path + "; use " + allow);
  response.allow = std::move(allow);
  return response;
}

// Applies the limits of the caller's token that depend on the request's content.
awaitable<std::optional<HttpResponse>> apply_token_limits(Call* call, const RouteRow* row) {
  if (auto refusal = narrow_to_granted_times(*row, call->request, call->control->wall()))
    co_return refusal;
  auto resolving = resolve_own_id(call, row);
  std::optional<HttpResponse> refusal = co_await std::move(resolving);
  if (refusal) co_return refusal;
  auto limiting = refuse_unlisted_command(call, row);
  refusal = co_await std::move(limiting);
  co_return refusal;
}

// Released clients expect an empty answer for such a device, and a command can await a new one.
awaitable<void> warn_of_unknown_device(const Call* call, Bytes* warning) {
  const Bytes& device = call->request.path[2];
  Answer finding =
      call_lane(call->derive("GET", write_path({"v1", "devices", device})), device, get_device);
  const HttpResponse found = co_await std::move(finding);
  if (found.status != 404) co_return;
  warning->append(warning->empty() ? "" : ", ")
      .append(R"(299 naru "no device with this id is known; check its spelling")");
}

// Returns a refusal, or rewrites the request for its route.
awaitable<std::optional<HttpResponse>> prepare_call(Call* call, const RouteRow* row,
                                                    const RoutePolicy* steps, bool is_malformed) {
  if (auto refusal = refuse_ignored_scope(*row, call->request)) co_return refusal;
  if (auto refusal = refuse_attached_caller(call->request)) co_return refusal;
  // Parameters that are appended for other nodes must not become part of a fragment.
  call->request.target = call->request.target.substr(0, call->request.target.find('#'));
  if (steps->before != nullptr) {
    if (auto refusal = steps->before(call->request)) co_return refusal;
  }
  if (!is_malformed) {
    auto limiting = apply_token_limits(call, row);
    std::optional<HttpResponse> forbidden = co_await std::move(limiting);
    if (forbidden) co_return forbidden;
  }
  if (steps->needs != nullptr) {
    const auto fits = require_feature(call->control->format().version, *steps->needs);
    if (!fits) co_return refuse(409, fits.error().text);
  }
  co_return std::nullopt;
}

Answer dispatch(Call call, AuditLog* audit) {
  RouteChoice choice = choose_route(call.request.method, call.request.path);
  if (choice.row == nullptr || (choice.row->role == Role::peer && !call.request.passed_on)) {
    co_return refuse_route(call.request, std::move(choice.allow));
  }
  const RouteRow& row = *choice.row;
  std::optional<HttpResponse> malformed = check_json_body(row, call.request.body);
  const Bytes sent_target = call.request.target;
  // The node that the client asked makes the warning; a forwarded response carries none.
  Bytes warning = query_warning(sent_target, row.parameters);
  const RoutePolicy steps = call.request.passed_on ? RoutePolicy{} : row.policy;
  auto preparing = prepare_call(&call, &row, &steps, malformed.has_value());
  std::optional<HttpResponse> refusal = co_await std::move(preparing);
  std::optional<Json> audited;
  if (audit != nullptr) {
    audited = audit->begin(call.request, row.operation.id,
                           !refusal && row.policy.audit != AuditedBody::never);
  }
  // This step can remove a parameter, such as the `all` of an erasure.
  if (audited && steps.before != nullptr) (*audited)["target"] = sent_target;
  Call after = steps.after != nullptr || steps.checks_device ? call : Call{};
  const Control* const control = call.control;
  const HttpGrant grant = call.request.grant;
  HttpResponse response;
  if (refusal) {
    response = std::move(*refusal);
  } else if (malformed) {
    response = std::move(*malformed);
  } else {
    Answer running = run_route(std::move(call), &row);
    response = co_await std::move(running);
    response = explain_full_disk(*control, std::move(response));
  }
  if (audited) {
    if (row.policy.audit == AuditedBody::if_accepted && response.status >= 500)
      audited->erase("body");
    auto auditing = audit->finish(std::move(*audited), &response);
    co_await std::move(auditing);
  }
  if (refusal) co_return response;
  if (steps.checks_device && response.status == 200) {
    auto finding = warn_of_unknown_device(&after, &warning);
    co_await std::move(finding);
  }
  if (steps.after != nullptr) {
    Answer following = steps.after(std::move(after), std::move(response));
    response = co_await std::move(following);
  }
  response = filter_by_granted_times(row, grant, control->wall(), std::move(response));
  response.warning.append(response.warning.empty() || warning.empty() ? "" : ", ").append(warning);
  co_return response;
}

}  // namespace

Answer run_route(Call call, const RouteRow* route) {
  const RoutePolicy& policy = route->policy;
  const bool is_guest =
      is_known_parameter(route->parameters, of_guest) && call.request.query.contains(of_guest);
  if (is_guest) return route->route(std::move(call));  // Its connection is on this node.
  Bytes key{policy.key == nullptr ? BytesView{} : policy.key(call.request)};
  if (!key.empty()) {
    if (policy.reads_caller && call.control->lanes() != nullptr)
      attach_caller(call.request, call.control->wall());
    return call_lane(std::move(call), std::move(key), route->route);
  }
  if (policy.merge == nullptr || is_local(call.request) || call.control->lanes() == nullptr)
    return serve_own_lanes(std::move(call), route->route);
  return answer_from_all_lanes(std::move(call), route->route, policy.merge);
}

Answer call_api(Call call) { return dispatch(std::move(call), nullptr); }

Handler make_api(Control& control, RecordMirror* mirror, const ServiceSet& services) {
  return [control = &control, mirror, services = &services](HttpRequest request) {
    return dispatch(Call{control, std::move(request), mirror, services}, services->audit);
  };
}

// An AWS signature is verified only after the body has been read.
BodyKind body_kind_of(const HttpRequest& request) {
  const RouteRow* const row = choose_route(request.method, request.path).row;
  const bool is_usual = row == nullptr || request.authorization.starts_with("AWS4-");
  return is_usual ? BodyKind::usual : row->policy.body;
}

}  // namespace naru::broker
