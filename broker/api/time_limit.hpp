// broker/api/time_limit.hpp
//
// What a token that is limited to a range of time may do. Its routes are an allow list, in which
// each route has a rule that narrows its request and one that filters its response. A new route is
// thus closed, and so is every route whose data has no time.
//
// No IO. Used on the node that the client asked; a forwarded request has no grant.
#pragma once

#include "broker/api/route_table.hpp"

namespace naru::broker {

// The values of RoutePolicy::times.
extern const TimeRule timeless, device_times, state_times, sample_times, event_times, trip_times,
    distance_times, command_list_times, command_times, sending_times, cancelling_times;

// Narrows the request to the times of its grant, if that has any, or returns a refusal.
std::optional<HttpResponse> narrow_to_granted_times(const RouteRow& row, HttpRequest& request,
                                                    WallMillis now);
// Removes from the response what does not belong to the times of the grant, if that has any.
HttpResponse filter_by_granted_times(const RouteRow& row, const HttpGrant& grant, WallMillis now,
                                     HttpResponse response);

}  // namespace naru::broker
