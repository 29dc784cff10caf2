// broker/api/api.hpp
//
// The control interface as a handler for HttpServer: from method and path to one of the routes.
//
// Edge. Lives on shard 0. Control must outlive the handler.
#pragma once

#include "broker/api/route_table.hpp"
#include "broker/calls/control.hpp"
#include "broker/net/http/http_message.hpp"
#include "broker/services/set/service_set.hpp"

namespace naru::broker {

// The routes of tokens and definitions need the mirror. The arguments must outlive every request.
Handler make_api(Control& control, RecordMirror* mirror, const ServiceSet& services);
BodyKind body_kind_of(const HttpRequest& request);  // An HttpServer::BodyTest.

// Answers a request that a route makes itself, on whichever node has the answer.
Answer call_api(Call call);
// Runs only the route itself, without `before` and `after`, on the node that has its resource.
Answer run_route(Call call, const RouteRow* route);

}  // namespace naru::broker
