// broker/api/cluster/waiting_api.hpp
//
// What a node answers over its socket while it belongs to no cluster yet, or to an outdated one:
// whom it sees, why it waits, and the two ways to end the wait. Everything else has to wait.
//
// Edge: coroutines on the thread of the HttpServer that has the handler. Owned by that server; the
// functions are called on the same thread. Bounded by the nodes that are seen.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "broker/calls/member_facts.hpp"
#include "broker/net/http/http_message.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

struct WaitingNode {
  std::function<Result<std::string>()> found;  // A cluster; says its name.
  std::function<Error(BytesView)> forget;      // Stops waiting for that member; says what follows.
  std::function<std::vector<MemberFacts>()> seen;
  std::function<std::string()> awaited;  // For what it waits.
};

Handler make_waiting_api(WaitingNode node);

}  // namespace naru::broker
