// /v1/routes: what other nodes of the cluster want from this one.

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/api/clients/client_routes.hpp"
#include "broker/calls/control.hpp"
#include "broker/calls/page_budget.hpp"

namespace naru::broker {

// GET /v1/routes?node=N&topic=T&limit=N&after=FILTER
Answer list_routes(Call call) {
  const Query& parameters = call.request.query;
  const auto limit = number_parameter(parameters, "limit", {1, 1'000, 100});
  if (!limit) co_return refuse(limit.error());
  const auto node = number_parameter(parameters, "node", {1, 1'023, 0});
  if (!node) co_return refuse(node.error());
  const std::vector<MemberFacts> members = call.control->members();
  const bool is_there = std::ranges::find(members, *node, &MemberFacts::number) != members.end();
  if (*node != 0 && !is_there) {
    co_return refuse(404, "there is no node " + std::to_string(*node));
  }
  const FarQuery query{text_parameter(parameters, "after"), static_cast<std::size_t>(*limit),
                       static_cast<MemberNumber>(*node), text_parameter(parameters, "topic")};
  const FarRoutes found = call.control->far_routes(query);
  Json json;
  Json& counts = json["nodes"] = Json::array();
  for (const auto& [number, count] : found.counts) {
    counts.push_back({{"node", number}, {"by_clients", count.clients}, {"by_lanes", count.lanes}});
  }
  Json& routes = json["routes"] = Json::array();
  PageBudget budget;
  Json next = found.has_more ? Json(found.filters.rbegin()->first) : Json(nullptr);
  for (const auto& [filter, nodes] : found.filters) {
    if (budget.is_spent()) {
      next = routes.back().at("filter");
      break;
    }
    for (const auto& [number, wanted] : nodes) {
      std::vector<std::uint16_t> lanes = wanted.lanes;
      std::ranges::sort(lanes);
      budget.add_entry(filter.size() + lanes.size() * sizeof "256");
      routes.push_back({{"filter", filter},
                        {"node", number},
                        {"by_clients", wanted.by_clients},
                        {"lanes", lanes}});
    }
  }
  json["next"] = std::move(next);
  co_return reply(json);
}

}  // namespace naru::broker
