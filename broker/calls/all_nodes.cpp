#include "broker/calls/all_nodes.hpp"

#include <utility>

#include "broker/calls/call.hpp"
#include "broker/calls/control.hpp"

namespace naru::broker {

awaitable<OtherNodes> ask_others(Control* control, HttpRequest request, Audience audience) {
  if (audience == Audience::lane_leaders) set_parameter(request, "local", "true");
  // A replicated node that leads no lanes now can lead some at any time, so changes reach it too.
  const bool is_for_all = request.method == "POST" && control->replication();
  OtherNodes others;
  for (const MemberFacts& member : control->members()) {
    if (member.number == 0 || member.state == "self") continue;
    const bool is_needed = audience == Audience::every_member || !member.lanes.empty();
    if (!is_needed && !is_for_all) continue;
    std::optional<HttpResponse> response;
    if (member.linked) {
      auto passing = control->pass_on(member.number, request);
      response = co_await std::move(passing);
    }
    if (response && response->status == 200) {
      others.told.push_back({member.number, std::move(response->body)});
    } else if (!response || is_needed) {  // A witness may have no such object.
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

}  // namespace naru::broker
