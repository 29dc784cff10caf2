// broker/api/api.hpp
//
// The control interface as a handler for HttpServer: from method and path to one of the routes.
//
// Edge. Lives on shard 0. Control must outlive the handler.
#pragma once

#include "broker/calls/control.hpp"
#include "broker/api/route_table.hpp"
#include "broker/net/http/http_message.hpp"

namespace naru::broker {

class AuditLog;

struct ApiParts {
  RecordMirror* mirror = nullptr;  // The routes of tokens and definitions need it.
  AuditLog* audit = nullptr;
  CampaignRunner* campaigns = nullptr;
  const MetricHistory* history = nullptr;
  const LocalConnect* connect = nullptr;
  const DeviceRegistry* registry = nullptr;
  FirmwareFiles* firmware = nullptr;
};
Handler make_api(Control& control, ApiParts parts = {});
BodyKind body_kind_of(const HttpRequest& request);  // An HttpServer::BodyTest.

// Answers a request that a route makes itself, on whichever node has the answer.
Answer call_api(Call call);
// Runs only the route itself, without `before` and `after`, on the node that has its resource.
Answer run_route(Call call, const RouteRow* route);

}  // namespace naru::broker
