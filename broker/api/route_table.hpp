// broker/api/route_table.hpp
//
// The table of all routes. Dispatch, authorization, the audit log and the OpenAPI document are all
// derived from it.
//
// Constants. Any thread.
#pragma once

#include <span>

#include "broker/auth/role.hpp"
#include "broker/calls/lane_calls.hpp"

namespace naru::broker {

// The schemas are those of broker/api/schema.
struct Operation {
  BytesView id, summary;
  BytesView response;
  BytesView request = {};      // Empty if the route reads no body.
  BytesView statuses = "200";  // That have this response, separated by spaces.
  BytesView event = {};        // The data of server-sent events, if the route offers them as well.
};

struct TimeRule;

// What the route does to commands, which decides whether a token with command names may call it.
enum class CommandUse : std::uint8_t { none, sends, starts_campaign, cancels };
// Which bodies the audit record of a change includes. A raw record or a rejected sink can
// have secrets.
enum class AuditedBody : std::uint8_t { always, if_accepted, never };
// What a method other than GET changes. See change_scope.hpp.
enum class Effect : std::uint8_t { cluster, one_node, held_commands, nothing };

// Each default is the most restrictive, so a new route is closed to limited tokens.
struct RoutePolicy {
  // Returns the key of the lane whose leader must answer, or an empty string if any node can.
  BytesView (*key)(const HttpRequest&) = nullptr;
  Merge merge = nullptr;  // Of a list that every lane has a part of.
  // The next two run only on the node that the client asked. This one can refuse or rewrite the
  // request.
  std::optional<HttpResponse> (*before)(HttpRequest&) = nullptr;
  Answer (*after)(Call, HttpResponse) = nullptr;
  // Set for a route that a node of the last release lacks. See storage/base/features_6.hpp.
  const Feature* needs = nullptr;

  CommandUse commands = CommandUse::none;
  const TimeRule* times = nullptr;  // Null closes it to tokens with a range of time.
  bool suits_any_devices = false;   // Set if it applies a token's pattern itself, or needs none.
  std::size_t own_id = 0;     // The segment with a command's or campaign's id. See own_ids.hpp.
  bool reads_caller = false;  // Set if it calls caller_of().

  AuditedBody audit = AuditedBody::always;
  Effect effect = Effect::cluster;
  bool checks_device = false;  // Set if it answers 200 for an unknown device, which gets a warning.
  BodyKind body = BodyKind::usual;
  bool takes_device_json = false;  // Set if it accepts the malformed JSON of firmware.
};

struct RouteRow {
  BytesView method;
  BytesView pattern;  // {name} stands for one segment that is not empty.
  Answer (*route)(Call) = nullptr;
  Role role = Role::admin;  // The lowest that may call it.
  Operation operation;
  BytesView parameters = {};  // The query parameters that the route reads, separated by spaces.
  RoutePolicy policy = {};

  // Returns true if the third segment of the path is a device's client id.
  bool names_device() const;
  bool names_stream() const { return pattern.find("{stream}") != BytesView::npos; }
};

std::span<const RouteRow> route_table();

struct RouteChoice {
  const RouteRow* row = nullptr;
  Bytes allow;  // Without a row: the methods of the path. Empty if there is no such path.
};
RouteChoice choose_route(BytesView method, const std::vector<Bytes>& path);

Answer get_openapi(Call call);

}  // namespace naru::broker
