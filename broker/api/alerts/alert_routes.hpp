// broker/api/alerts/alert_routes.hpp
#pragma once

#include "broker/api/call/call.hpp"

namespace naru::broker {

Answer list_alert_definitions(Call call);
Answer list_zone_shapes(Call call);
std::optional<HttpResponse> scope_open_alerts(HttpRequest& request);
Answer list_open_alerts(Call call);
Json merge_open_alerts(const std::vector<Json>& parts, const Query& query);
std::optional<HttpResponse> name_acknowledger(HttpRequest& request);
Answer acknowledge_alert(Call call);
Answer try_alert(Call call);

}  // namespace naru::broker
