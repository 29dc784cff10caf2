// broker/api/history/history_routes.hpp
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

Answer get_device_history(Call call);
Answer get_device_track(Call call);
// Follows get_device_track() on the node that the client asked, and sets the Warning header.
Answer move_track_warnings(Call call, HttpResponse response);
Answer get_device_distance(Call call);
Answer list_device_events(Call call);
Answer list_device_trips(Call call);

}  // namespace naru::broker
