// broker/api/cluster/totals.cpp
//
// GET /v1/totals: the sums of what each node's status counts for the lanes that it leads. It is a
// route of its own, because the status must never wait for another node.
#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/api/cluster/cluster_routes.hpp"
#include "broker/calls/lane_calls.hpp"
#include "broker/net/http/json_text.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t totals_peer_seconds = 2;

void add_counts(Json& sums, const Json& part, std::initializer_list<const char*> names) {
  for (const char* const name : names)
    sums[name] = sums.value(name, std::uint64_t{0}) + part.value(name, std::uint64_t{0});
}

void add_status(Json& totals, const Json& status) {
  add_counts(
      totals, status,
      {"connections", "sessions", "sessions_connected", "queued_messages", "delayed_messages"});
  add_counts(totals["commands"], status.value("commands", Json::object()), {"open", "ended"});
  Json& streams = totals["streams"];
  for (const Json& stream : status.value("streams", Json::array())) {
    const auto sum = std::find_if(streams.begin(), streams.end(), [&](const Json& each) {
      return each.at("name") == stream.at("name");
    });
    if (sum == streams.end()) {
      streams.push_back(stream);
    } else {
      add_counts(*sum, stream, {"records", "bytes", "keys"});
    }
  }
}

}  // namespace

Answer get_totals(Call call) {
  auto calling = call_lanes({.call = call.derive("GET", "/v1/status"),
                             .serve = get_status,
                             .is_snapshot = true,
                             .peer_seconds = totals_peer_seconds});
  LaneReplies replies = co_await std::move(calling);
  if (replies.refusal) co_return std::move(*replies.refusal);
  Json totals{{"commands", Json::object()}, {"streams", Json::array()}};
  add_status(totals, Json::object());  // Sets each count to 0.
  for (const Json& status : replies.bodies()) add_status(totals, status);
  // A member that leads no lanes was not asked, but can have clients.
  for (const MemberFacts& member : call.control->members()) {
    const bool was_counted =
        std::ranges::count(replies.parts, member.number, &LaneReplies::Part::node) != 0;
    if (was_counted || !member.details.usage) continue;
    add_counts(totals, Json{{"connections", member.details.usage->connections}}, {"connections"});
  }
  replies.gaps.add_to(totals);
  co_return reply(totals);
}

}  // namespace naru::broker
