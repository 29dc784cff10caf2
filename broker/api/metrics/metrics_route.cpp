// GET /v1/metrics and GET /v1/history.

#include <utility>

#include <nlohmann/json.hpp>

#include "broker/api/cluster/cluster_routes.hpp"
#include "broker/api/metrics/metric_routes.hpp"
#include "broker/services/backup/decision_shipper.hpp"
#include "broker/services/metrics/metric_history.hpp"
#include "broker/services/metrics/scrape.hpp"
#include "broker/services/set/service_set.hpp"

namespace naru::broker {

Answer get_metrics(Call call) {
  Scrape scrape = co_await gather_scrape(call.control);
  if (!restore_problem(call).empty()) ++scrape.node.problems;
  if (call.services != nullptr && call.services->decisions != nullptr)
    scrape.node.decisions_waited = call.services->decisions->waited_seconds();
  HttpResponse response;
  response.body = metrics_text(scrape);
  response.type = "text/plain; version=0.0.4";
  co_return response;
}

Answer get_history(Call call) {
  const auto since = number_parameter(call.request.query, "since", {0, ~std::uint64_t{0}, 0});
  co_return since ? reply(call.services->history->json(*since)) : refuse(since.error());
}

}  // namespace naru::broker
