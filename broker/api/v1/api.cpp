#include "broker/api/v1/api.hpp"

#include <algorithm>
#include <array>

#include "broker/api/query/stream_events.hpp"
#include "broker/http/query_warning.hpp"

namespace naru::broker {

namespace {

// What a request is about lies in the lane of this key, on the node that is home to it.
BytesView no_key(const HttpRequest&) { return {}; }
BytesView owner(const HttpRequest& request) { return request.path[2]; }
BytesView consumer(const HttpRequest& request) { return request.path[4]; }
BytesView in_query(const HttpRequest& request, BytesView name) {
  const auto found = request.query.find(name);
  return found != request.query.end() ? BytesView{found->second} : BytesView{};
}
BytesView client_asked(const HttpRequest& request) { return in_query(request, "client"); }
BytesView redriving(const HttpRequest&) { return redriver; }
// Events come from the node that is asked.
BytesView reader(const HttpRequest& request) {
  return wants_events(request) ? BytesView{} : in_query(request, "consumer");
}

struct RouteRow {
  BytesView method;
  BytesView pattern;  // '*' stands for one segment that is not empty.
  Answer (*route)(Call);
  BytesView parameters = {};  // The query parameters that the route reads, separated by spaces.
  BytesView (*key)(const HttpRequest&) = no_key;
  Merge merge = nullptr;  // Of a list that every node has a part of.
};

// clang-format off
constexpr auto rows = std::to_array<RouteRow>({
  {"GET",    "v1/status",                  get_status},
  {"GET",    "v1/health/live",             get_live},
  {"GET",    "v1/health/ready",            get_ready},
  {"GET",    "v1/metrics",                 get_metrics},
  {"GET",    "v1/nodes",                   list_nodes},
  {"DELETE", "v1/nodes/*",                 forget_node, "force"},
  {"GET",    "v1/lanes",                   list_lanes, "of"},
  {"GET",    "v1/lanes/moves",             get_moves, "node"},
  {"POST",   "v1/lanes/moves",             move_lanes},
  {"GET",    "v1/drain",                   get_drain},
  {"POST",   "v1/drain",                   begin_drain},
  {"DELETE", "v1/drain",                   end_drain},
  {"GET",    "v1/routes",                  list_routes, "limit after node topic"},
  {"POST",   "v1/cluster",                 found_cluster},
  {"POST",   "v1/cluster/upgrade",         upgrade_cluster},
  {"GET",    "v1/clients",                 list_clients, "limit after connected local", no_key, merge_clients},
  {"GET",    "v1/clients/*",               get_client, "guest", owner},
  {"DELETE", "v1/clients/*/connection",    kick_client, "reason", owner},
  {"DELETE", "v1/clients/*/session",       end_session, "", owner},
  {"GET",    "v1/subscriptions",           list_subscriptions, "limit after client filter topic local guest", client_asked, merge_subscriptions},
  {"GET",    "v1/retained",                list_retained, "limit after filter"},
  {"DELETE", "v1/retained",                clear_retained, "limit after filter"},
  {"GET",    "v1/store",                   get_store},
  {"POST",   "v1/store/backup",            post_backup},
  {"POST",   "v1/devices/*/commands",      post_command, "", owner},
  {"GET",    "v1/devices/*/commands",      list_commands, "", owner},
  {"GET",    "v1/devices/*/commands/*",    get_command, "wait version", owner},
  {"DELETE", "v1/devices/*/commands/*",    cancel_command, "", owner},
  {"POST",   "v1/config/reload",           reload_configuration},
  {"GET",    "v1/rules",                   list_rules, "local", no_key, merge_rules},
  {"POST",   "v1/rules/*/enable",          enable_rule, "local changed_at"},
  {"POST",   "v1/rules/*/disable",         disable_rule, "local changed_at"},
  {"GET",    "v1/streams",                 list_streams, "local", no_key, merge_streams},
  {"GET",    "v1/streams/*/lanes",         list_stream_lanes, "since local"},
  {"GET",    "v1/streams/*/records",       read_records, "from until consumer limit wait messages local", reader},
  {"DELETE", "v1/streams/*/records",       clear_stream, "local"},
  {"POST",   "v1/streams/*/redrive",       redrive_letters, "local", redriving},
  {"GET",    "v1/streams/*/consumers",     list_consumers, "local"},
  {"PUT",    "v1/streams/*/consumers/*",   put_consumer, "local", consumer},
  {"DELETE", "v1/streams/*/consumers/*",   forget_consumer, "", consumer},
  {"GET",    "v1/records/*",               list_records, "limit after", key_of_record_set},
  {"GET",    "v1/records/*/*",             get_record, "", key_of_record_set},
  {"PUT",    "v1/records/*/*",             put_record, "if_version", key_of_record_set},
  {"DELETE", "v1/records/*/*",             delete_record, "if_version", key_of_record_set},
  {"GET",    "v1/sinks",                   list_sinks, "local", no_key, merge_sinks},
  {"POST",   "v1/sinks/*/pause",           pause_sink, "local"},
  {"POST",   "v1/sinks/*/resume",          resume_sink, "local"},
});
// clang-format on

bool fits(BytesView pattern, const std::vector<Bytes>& path) {
  for (std::size_t i = 0; i < path.size(); ++i) {
    const std::size_t slash = pattern.find('/');
    const BytesView wanted = pattern.substr(0, slash);
    if (wanted == "*" ? path[i].empty() : path[i] != wanted) return false;
    if (slash == BytesView::npos) return i + 1 == path.size();
    pattern.remove_prefix(slash + 1);
  }
  return false;
}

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
  auto passing = call.control->pass_on(home, std::move(call.request));
  std::optional<HttpResponse> response = co_await std::move(passing);
  if (response && response->status == 421 && call.control->replication())
    co_return leader_changed();
  co_return response ? std::move(*response) : no_answer(*call.control, home);
}

// A list of this node alone, or of the cluster.
Answer answer_here(Call call, RouteChoice choice) {
  const bool is_list = choice.merge != nullptr && !is_local(call.request);
  Control* const control = call.control;
  Bytes target = call.request.target;
  Query query = call.request.query;
  Answer answering = choice.route(std::move(call));
  HttpResponse own = co_await std::move(answering);
  if (!is_list || own.status != 200) co_return own;
  Answer completing =
      complete(control, std::move(target), std::move(query), choice.merge, std::move(own));
  HttpResponse whole = co_await std::move(completing);
  co_return whole;
}

// A lane that leaves this node during a request looks empty from then on. A read is repeated at the
// next leader, unless it has waited for a change and has a result.
Answer answer_for_lane(Call call, RouteChoice choice, Bytes key) {
  const bool is_read = call.request.method == "GET";
  const bool waits = call.request.query.contains("wait");
  Call again{call.control, is_read ? call.request : HttpRequest{}};
  Answer answering = answer_here(std::move(call), choice);
  HttpResponse response = co_await std::move(answering);
  const bool is_doubtful = response.status == 404 || (is_read && !waits);
  const std::uint16_t home = is_doubtful ? again.control->home_elsewhere(key) : 0;
  if (home == 0) co_return response;
  if (!is_read) co_return leader_changed();
  Answer passing = pass_on(std::move(again), home);
  response = co_await std::move(passing);
  co_return response;
}

Answer dispatch(Call call) {
  RouteChoice choice = choose_route(call.request.method, call.request.path);
  if (choice.route != nullptr) {
    const bool has_local = is_known_parameter(choice.parameters, "local");
    const auto local = flag_parameter(call.request.query, "local");
    // A change that was meant for one node must not reach all of them.
    if (has_local && !local && call.request.method != "GET") co_return refuse(local.error());
    // The node that the client asked makes the warning; a forwarded response carries none.
    Bytes warning = query_warning(call.request.target, choice.parameters);
    // Parameters that are appended for other nodes must not become part of a fragment.
    call.request.target = call.request.target.substr(0, call.request.target.find('#'));
    const bool is_guest = is_known_parameter(choice.parameters, of_guest) &&
                          call.request.query.contains(of_guest);  // It is known here.
    const Bytes key{is_guest ? BytesView{} : choice.key(call.request)};
    const std::uint16_t home = key.empty() ? 0 : call.control->home_elsewhere(key);
    if (!key.empty() || is_guest) choice.merge = nullptr;
    Answer answering = home != 0     ? pass_on(std::move(call), home)
                       : key.empty() ? answer_here(std::move(call), choice)
                                     : answer_for_lane(std::move(call), choice, key);
    HttpResponse response = co_await std::move(answering);
    response.warning = std::move(warning);
    co_return response;
  }
  const Bytes path = written(call.request.path);
  if (choice.allow.empty()) {
    co_return refuse(404,
                     "unknown path " + path + "; see the API guide, or start with GET /v1/status");
  }
  HttpResponse response =
      refuse(405, call.request.method + " is not allowed for " + path + "; use " + choice.allow);
  response.allow = std::move(choice.allow);
  co_return response;
}

}  // namespace

RouteChoice choose_route(BytesView method, const std::vector<Bytes>& path) {
  RouteChoice choice;
  for (const RouteRow& row : rows) {
    if (!fits(row.pattern, path)) continue;
    if (row.method == method) return {row.route, {}, row.key, row.merge, row.parameters};
    if (!choice.allow.empty()) choice.allow += ", ";
    choice.allow += row.method;
  }
  return choice;
}

Handler make_api(Control& control) {
  return [control = &control](HttpRequest request) {
    return dispatch(Call{control, std::move(request)});
  };
}

}  // namespace naru::broker
