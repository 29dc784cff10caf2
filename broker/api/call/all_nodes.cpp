#include "broker/api/call/all_nodes.hpp"

#include <utility>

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
      HttpRequest request;
      request.method = method;
      request.target = target;
      auto passing = control->pass_on(member.number, std::move(request));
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

awaitable<void> await_fresh_status(Control* control) {
  const std::optional<ReplicationStatus> first = control->replication();
  while (first && control->replication().value_or(*first).counts.ticks < first->counts.ticks + 2) {
    auto moment = Patience::pause();
    co_await std::move(moment);
  }
}

}  // namespace naru::broker
