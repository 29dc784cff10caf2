// broker/api/clients/client_refusal.cpp
//
// Finds the last refused connection of a client id, on whichever node it was refused.
#include <nlohmann/json.hpp>

#include "broker/api/clients/client_routes.hpp"
#include "broker/calls/all_nodes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/session/front/front.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/repair_utf8.hpp"

namespace naru::broker {
namespace {

constexpr WallMillis refusal_age_max = 86'400'000;

Json refusal_json(const RecentRefusals::Refusal* refusal, WallMillis now) {
  if (refusal == nullptr || refusal->at + refusal_age_max < now) return {};
  return {{"at", refusal->at},
          {"cause", repair_utf8(refusal->cause)},
          {"address", refusal->address},
          {"user", refusal->user.empty() ? Json{} : Json(repair_utf8(refusal->user))},
          {"count", refusal->count}};
}

// Returns the newest, with the count of all.
Json merge_refusals(const std::vector<Json>& refusals) {
  Json newest;
  std::uint64_t count = 0;
  for (const Json& each : refusals) {
    if (!each.is_object()) continue;
    count += each.at("count").get<std::uint64_t>();
    if (newest.is_null() || each.at("at") > newest.at("at")) newest = each;
  }
  if (count != 0) newest["count"] = count;
  return newest;
}

}  // namespace

// GET /v1/clients/CLIENT_ID/refusal
// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a route.
Answer get_refusal(Call call) {
  const Bytes client_id = call.request.path[2];
  Question<Json> question = [client_id, now = call.control->wall()](ShardCore& core) {
    return refusal_json(core.front().refusals().find(client_id), now);
  };
  std::vector<Json> refusals = co_await ask_all<Json>(call.control, std::move(question));
  Json body;
  if (!is_local(call.request)) {
    Bytes target = write_path({"v1", "clients", client_id, "refusal"});
    target.append("?").append(of_guest).append("=true");  // Or they would pass it back.
    const OtherNodes others =
        co_await ask_others(call.control, make_request("GET", std::move(target)));
    for (const OtherNodes::Told& each : others.told)
      refusals.push_back(parse_json(each.body).value_or(Json::object()).value("refusal", Json{}));
    if (!others.silent.empty()) body["missing"] = others.silent;
  }
  body["refusal"] = merge_refusals(refusals);
  co_return reply(body);
}

}  // namespace naru::broker
