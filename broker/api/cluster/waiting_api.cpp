#include "broker/api/cluster/waiting_api.hpp"

#include <memory>
#include <utility>

#include <nlohmann/json.hpp>

#include "broker/api/cluster/nodes.hpp"
#include "broker/net/http/query_warning.hpp"
#include "broker/net/http/reply.hpp"

namespace naru::broker {

namespace {

using Path = std::vector<Bytes>;

awaitable<HttpResponse> answer(std::shared_ptr<const WaitingNode> node, HttpRequest request) {
  const std::string awaited = node->awaited();
  if (request.path == Path{"v1", "cluster"} && request.method == "POST") {
    const auto founded = node->found();
    if (!founded) co_return refuse(founded.error());
    co_return reply(Json{{"cluster", *founded}}, 201);
  }
  if (request.method == "DELETE" && request.path.size() == 3 && request.path[1] == "nodes")
    co_return refuse(node->forget(request.path[2]));
  if (request.method != "GET") co_return refuse(503, awaited);
  if (request.path == Path{"v1", "nodes"}) {
    Json json = nodes_json(node->seen());
    json["problems"].push_back(awaited);
    co_return reply(json);
  }
  if (request.path == Path{"v1", "health", "live"}) {
    if (text_parameter(request.query, "accepting") == "true") co_return refuse(404, awaited);
    co_return reply(Json{{"live", true}});
  }
  if (request.path == Path{"v1", "health", "ready"}) {
    co_return reply(Json{{"ready", false}, {"reasons", Json::array({awaited})}}, 503);
  }
  co_return refuse(503, awaited);
}

awaitable<HttpResponse> answer_with_warning(std::shared_ptr<const WaitingNode> node,
                                            HttpRequest request) {
  const bool is_liveness = !request.path.empty() && request.path.back() == "live";
  Bytes warning = query_warning(request.target, is_liveness ? "accepting" : "");
  auto answering = answer(std::move(node), std::move(request));
  HttpResponse response = co_await std::move(answering);
  if (response.status < 300) response.warning = std::move(warning);
  co_return response;
}

}  // namespace

Handler make_waiting_api(WaitingNode node) {
  const auto shared = std::make_shared<const WaitingNode>(std::move(node));
  return [shared](HttpRequest request) { return answer_with_warning(shared, std::move(request)); };
}

}  // namespace naru::broker
