// GET /v1/metrics.

#include <utility>

#include "broker/api/metrics/scrape.hpp"
#include "broker/api/v1/routes.hpp"

namespace naru::broker {

Answer get_metrics(Call call) {
  auto gathering = gather_scrape(call.control);
  const Scrape scrape = co_await std::move(gathering);
  HttpResponse response;
  response.body = metrics_text(scrape);
  response.type = "text/plain; version=0.0.4";
  co_return response;
}

}  // namespace naru::broker
