// broker/api/call/route_table.hpp
//
// The table of all routes. Dispatch, authorization, the audit log and the OpenAPI document are all
// derived from it.
//
// Constants. Any thread.
#pragma once

#include <span>

#include "broker/api/call/all_nodes.hpp"
#include "broker/api/call/routes.hpp"
#include "broker/auth/role.hpp"

namespace naru::broker {

// The schemas are those of broker/api/schema.
struct Operation {
  BytesView id, summary;
  BytesView response;
  BytesView request = {};      // Empty if the route reads no body.
  BytesView statuses = "200";  // Of success, separated by spaces.
};

// Steps that run only on the node that the client asked, before and after the route.
struct LocalSteps {
  // Returns a refusal, or may rewrite the request.
  std::optional<HttpResponse> (*before)(HttpRequest&) = nullptr;
  Answer (*after)(Call, HttpResponse) = nullptr;
};

struct RouteRow {
  BytesView method;
  BytesView pattern;  // {name} stands for one segment that is not empty.
  Answer (*route)(Call) = nullptr;
  Role role = Role::admin;  // The lowest that may call it.
  Operation operation;
  BytesView parameters = {};  // The query parameters that the route reads, separated by spaces.
  // Returns the key of the lane whose leader must answer, or an empty string if any node can.
  BytesView (*key)(const HttpRequest&) = nullptr;
  Merge merge = nullptr;  // Of a list that every node has a part of.
  LocalSteps steps = {};

  // Returns true if the third segment of the path is a device's client id.
  bool names_device() const;
};

std::span<const RouteRow> route_table();

struct RouteChoice {
  const RouteRow* row = nullptr;
  Bytes allow;  // Without a row: the methods of the path. Empty if there is no such path.
};
RouteChoice choose_route(BytesView method, const std::vector<Bytes>& path);

}  // namespace naru::broker
