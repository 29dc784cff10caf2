#include "broker/api/call/api.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/api/access/audit_log.hpp"
#include "broker/api/call/own_ids.hpp"
#include "broker/api/call/request_caller.hpp"
#include "broker/api/change_scope.hpp"
#include "broker/api/command_limit.hpp"
#include "broker/api/format_check.hpp"
#include "broker/api/json_body.hpp"
#include "broker/api/time_limit.hpp"
#include "broker/net/http/query_warning.hpp"

namespace naru::broker {

namespace {

Bytes written(const std::vector<Bytes>& path) {
  Bytes text;
  for (const Bytes& segment : path) text.append("/").append(segment);
  return text.empty() ? "/" : text;
}

HttpResponse no_answer(const Control& control, std::uint16_t home) {
  if (home == Control::no_leader) {
    return refuse(503, "the lane of this resource has no leader; try again, or see naru status");
  }
  const std::vector<MemberFacts> members = control.members();
  const auto member = std::ranges::find(members, home, &MemberFacts::number);
  const Bytes address = member != members.end() ? " (" + member->address + ")" : "";
  return refuse(503, "node " + std::to_string(home) + address +
                         " owns this resource and is unreachable; check that it is running and "
                         "reachable, then try again");
}

HttpResponse leader_changed() {
  return refuse(503, "the lane of this resource has changed its leader; try again");
}

Answer pass_on(Call call, std::uint16_t home) {
  if (home == Control::no_leader) co_return no_answer(*call.control, home);
  if (call.request.passed_on) {
    co_return refuse(421, "node " + std::to_string(home) +
                              " owns this resource, but the request went to another node; try "
                              "again when the nodes agree on the lane leaders");
  }
  attach_caller(call.request);
  auto passing = call.control->pass_on(home, std::move(call.request));
  std::optional<HttpResponse> response = co_await std::move(passing);
  if (response && response->status == 421 && call.control->replication())
    co_return leader_changed();
  co_return response ? std::move(*response) : no_answer(*call.control, home);
}

// A list of this node alone, or of the cluster.
Answer answer_here(Call call, Answer (*route)(Call), Merge merge) {
  const bool is_list = merge != nullptr && !is_local(call.request);
  Control* const control = call.control;
  Bytes target = call.request.target;
  Query query = call.request.query;
  Answer answering = route(std::move(call));
  HttpResponse own = co_await std::move(answering);
  if (!is_list || own.status != 200) co_return own;
  Answer completing = complete(control, std::move(target), std::move(query), merge, std::move(own));
  HttpResponse whole = co_await std::move(completing);
  co_return whole;
}

// A lane that leaves this node during a request looks empty from then on. A read is repeated at the
// next leader, unless it has waited for a change and has a result.
Answer answer_for_lane(Call call, Answer (*route)(Call), Bytes key) {
  const bool is_read = call.request.method == "GET";
  const bool waits = call.request.query.contains("wait");
  Call again{call.control, is_read ? call.request : HttpRequest{}};
  Answer answering = answer_here(std::move(call), route, nullptr);
  HttpResponse response = co_await std::move(answering);
  const bool is_doubtful = response.status == 404 || (is_read && !waits);
  const std::uint16_t home = is_doubtful ? again.control->home_elsewhere(key) : 0;
  if (home == 0) co_return response;
  if (!is_read) co_return leader_changed();
  Answer passing = pass_on(std::move(again), home);
  response = co_await std::move(passing);
  co_return response;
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

Answer dispatch(Call call, AuditLog* audit) {
  RouteChoice choice = choose_route(call.request.method, call.request.path);
  if (choice.row == nullptr || (choice.row->role == Role::peer && !call.request.passed_on)) {
    co_return refuse_route(call.request, std::move(choice.allow));
  }
  const RouteRow& row = *choice.row;
  std::optional<HttpResponse> malformed = check_json_body(row, call.request.body);
  if (auto refusal = refuse_ignored_scope(row, call.request)) co_return std::move(*refusal);
  if (auto refusal = refuse_attached_caller(call.request)) co_return std::move(*refusal);
  // The node that the client asked makes the warning; a forwarded response carries none.
  Bytes warning = query_warning(call.request.target, row.parameters);
  // Parameters that are appended for other nodes must not become part of a fragment.
  call.request.target = call.request.target.substr(0, call.request.target.find('#'));
  const LocalSteps steps = call.request.passed_on ? LocalSteps{} : row.steps;
  if (steps.before != nullptr) {
    if (auto refusal = steps.before(call.request)) co_return std::move(*refusal);
  }
  if (!malformed) {
    auto limiting = apply_token_limits(&call, &row);
    std::optional<HttpResponse> forbidden = co_await std::move(limiting);
    if (forbidden) co_return std::move(*forbidden);
  }
  auto checking = refuse_later_format(&call, &row);
  std::optional<HttpResponse> unsupported = co_await std::move(checking);
  if (unsupported) co_return std::move(*unsupported);
  std::optional<Json> audited;
  // The values in the record set may be secrets.
  if (audit != nullptr)
    audited = audit->begin(call.request, row.operation.id, row.route != put_record);
  Call after = steps.after != nullptr ? call : Call{};
  const Control* const control = call.control;
  const HttpGrant grant = call.request.grant;
  HttpResponse response;
  if (malformed) {
    response = std::move(*malformed);  // Audited like a refusal by the route.
  } else {
    Answer running = run_route(std::move(call), &row);
    response = co_await std::move(running);
  }
  if (audited) {
    auto auditing = audit->finish(std::move(*audited), &response);
    co_await std::move(auditing);
  }
  if (steps.after != nullptr) {
    Answer following = steps.after(std::move(after), std::move(response));
    response = co_await std::move(following);
  }
  response = filter_by_granted_times(row, grant, control->wall(), std::move(response));
  response.warning = std::move(warning);
  co_return response;
}

}  // namespace

Answer run_route(Call call, const RouteRow* route) {
  const RouteRow& row = *route;
  const bool is_guest = is_known_parameter(row.parameters, of_guest) &&
                        call.request.query.contains(of_guest);  // It is known here.
  Bytes key{is_guest || row.key == nullptr ? BytesView{} : row.key(call.request)};
  if (key.empty()) return answer_here(std::move(call), row.route, is_guest ? nullptr : row.merge);
  const std::uint16_t home = call.control->home_elsewhere(key);
  if (home != 0) return pass_on(std::move(call), home);
  return answer_for_lane(std::move(call), row.route, std::move(key));
}

Answer call_api(Call call) { return dispatch(std::move(call), nullptr); }

Handler make_api(Control& control, ApiParts parts) {
  return [control = &control, parts](HttpRequest request) {
    return dispatch(Call{control, std::move(request), parts.mirror, parts.campaigns, parts.history,
                         parts.connect, parts.registry},
                    parts.audit);
  };
}

}  // namespace naru::broker
