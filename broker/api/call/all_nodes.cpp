#include "broker/api/call/all_nodes.hpp"

#include <nlohmann/json.hpp>
#include <utility>

#include "broker/api/call/call.hpp"
#include "broker/api/call/control.hpp"

namespace naru::broker {

awaitable<OtherNodes> ask_others(Control* control, Bytes target, const char* method) {
  target += target.find('?') == Bytes::npos ? "?local=true" : "&local=true";
  OtherNodes others;
  // A replicated node that leads no lanes now can lead some at any time, so changes reach it too.
  const bool is_for_all = BytesView{method} == "POST" && control->replication();
  for (const MemberFacts& member : control->members()) {
    if (member.number == 0 || member.state == "self") continue;
    if (member.lanes.empty() && !is_for_all) continue;
    std::optional<HttpResponse> response;
    if (member.linked) {
      auto passing = control->pass_on(member.number, make_request(method, target));
      response = co_await std::move(passing);
    }
    if (response && response->status == 200) {
      others.told.push_back({member.number, std::move(response->body)});
    } else if (!response || !member.lanes.empty()) {  // A witness may have no such object.
      others.silent.push_back(member.number);
    }
  }
  co_return others;
}

awaitable<OtherNodes> call_every_member(Control* control, HttpRequest request) {
  OtherNodes others;
  const std::vector<MemberFacts> members = control->members();
  for (const MemberFacts& member : members) {
    if (member.number == 0 || member.state == "self") continue;
    if (!member.linked) {
      others.silent.push_back(member.number);
      continue;
    }
    auto calling = call_node(control, member.number, request);
    HttpResponse response = co_await std::move(calling);
    if (response.status == 200) {
      others.told.push_back({member.number, std::move(response.body)});
    } else {
      others.silent.push_back(member.number);
    }
  }
  co_return others;
}

awaitable<void> await_fresh_status(Control* control) {
  const std::optional<ReplicationStatus> first = control->replication();
  while (first && control->replication().value_or(*first).counts.ticks < first->counts.ticks + 2) {
    auto moment = Patience::pause();
    co_await std::move(moment);
  }
}

awaitable<HttpResponse> call_node(Control* control, std::uint16_t node, HttpRequest request,
                                  const char* failure) {
  auto passing = control->pass_on(node, std::move(request));
  std::optional<HttpResponse> response = co_await std::move(passing);
  if (response) co_return std::move(*response);
  co_return refuse(503, member_label(control->members(), node) + failure);
}

awaitable<Json> get_from_node(Control* control, std::uint16_t node, Bytes target) {
  auto calling = call_node(control, node, make_request("GET", std::move(target), {}, 5));
  const HttpResponse response = co_await std::move(calling);
  const Json body = parse_json(response.body).value_or(Json{});
  co_return response.status == 200 && body.is_object() ? body : Json::object();
}

}  // namespace naru::broker
