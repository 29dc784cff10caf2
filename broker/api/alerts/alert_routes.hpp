// broker/api/alerts/alert_routes.hpp
#pragma once

#include "broker/calls/call.hpp"
#include "storage/base/format_version.hpp"

namespace naru::broker {

// Returns an error if this alert or trip, or one of its options, has no effect at `version`.

Answer list_alert_definitions(Call call);
Answer list_zone_shapes(Call call);
Answer put_zone(Call call);
Answer unpack_zone_answer(Call call, HttpResponse response);
std::optional<HttpResponse> scope_to_granted_devices(HttpRequest& request);
Answer list_open_alerts(Call call);
Json merge_open_alerts(const std::vector<Json>& parts, const Query& query);
std::optional<HttpResponse> name_acknowledger(HttpRequest& request);
Answer acknowledge_alert(Call call);
Answer list_open_trips(Call call);
Json merge_open_trips(const std::vector<Json>& parts, const Query& query);
Answer end_open_trip(Call call);
Answer try_alert(Call call);

}  // namespace naru::broker
