// broker/api/openapi.cpp
//
// GET /v1/openapi.json: the routing table as an OpenAPI 3.1 document.
#include <sstream>

#include <nlohmann/json.hpp>

#include "broker/api/api_schemas.hpp"
#include "broker/api/route_table.hpp"
#include "broker/calls/control.hpp"
#include "broker/text/ascii_case.hpp"

namespace naru::broker {
namespace {

Json string_schema() { return {{"schema", {{"type", "string"}}}}; }

Json schema_reference(BytesView schema) {
  return {{"$ref", "#/components/schemas/" + Bytes{schema}}};
}

// OpenAPI 3.1 has no field for the data of a server-sent event.
Json event_stream_of(BytesView schema) {
  Json media = string_schema();
  media["x-event-data"] = schema_reference(schema);
  return media;
}

Json content_of(BytesView schema) {
  if (schema == "text") return {{"text/plain", string_schema()}};
  if (schema == "csv") return {{"text/csv", string_schema()}};
  if (schema == "binary")
    return {{"application/octet-stream", {{"schema", {{"type", "string"}, {"format", "binary"}}}}}};
  if (schema == "Track") {
    return {{"application/geo+json", {{"schema", schema_reference(schema)}}},
            {"application/gpx+xml", string_schema()},
            {"text/csv", string_schema()}};
  }
  if (schema == "TopicsEvent") return {{"text/event-stream", event_stream_of(schema)}};
  return {{"application/json", {{"schema", schema_reference(schema)}}}};
}

Json parameters_of(const RouteRow& row) {
  Json list = Json::array();
  const Json text{{"type", "string"}, {"minLength", 1}};
  std::istringstream segments{Bytes{row.pattern}}, names{Bytes{row.parameters}};
  for (Bytes each; std::getline(segments, each, '/');) {
    if (each.starts_with('{')) list.push_back(describe_parameter(row.operation.id, each));
  }
  for (Bytes name; names >> name;) {
    if (Json parameter = describe_parameter(row.operation.id, name); !parameter.is_null()) {
      list.push_back(std::move(parameter));
    }
  }
  if (row.policy.commands == CommandUse::sends ||
      row.policy.commands == CommandUse::starts_campaign) {
    list.push_back({{"name", "Idempotency-Key"},
                    {"in", "header"},
                    {"description", "The same as `id` in the body"},
                    {"schema", text}});
  }
  return list;
}

Json responses_of(const RouteRow& row) {
  Json responses;
  Json success{{"description", "Success"}, {"content", content_of(row.operation.response)}};
  if (!row.operation.event.empty())
    success["content"]["text/event-stream"] = event_stream_of(row.operation.event);
  std::istringstream statuses{Bytes{row.operation.statuses}};
  for (Bytes status; statuses >> status;) responses[status] = success;
  if (responses.contains("503")) responses["503"]["description"] = "Not ready";
  responses["4XX"] = {{"description", "The request was rejected"},
                      {"content", content_of("Error")}};
  responses["5XX"] = {{"description", "The request failed, and may have taken effect"},
                      {"content", content_of("Error")}};
  return responses;
}

// Mirrors ApiGuard::authorize().
Json allowed_limits_of(const RouteRow& row) {
  Json limits = Json::array();
  if (row.policy.suits_any_devices || row.names_device()) limits.push_back("devices");
  if (row.role <= Role::viewer || row.policy.commands != CommandUse::none)
    limits.push_back("commands");
  if (row.policy.times != nullptr) limits.push_back("times");
  return limits;
}

Json operation_of(const RouteRow& row) {
  const BytesView below = row.pattern.substr(row.pattern.find('/') + 1);
  Json operation{{"operationId", row.operation.id},
                 {"summary", row.operation.summary},
                 {"tags", Json::array({below.substr(0, below.find_first_of("/."))})},
                 {"x-role", name_of(row.role)},
                 {"parameters", parameters_of(row)},
                 {"responses", responses_of(row)}};
  if (row.role == Role::none) {
    operation["security"] = Json::array();
  } else {
    operation["x-allowed-limits"] = allowed_limits_of(row);
  }
  if (!row.operation.request.empty()) {
    operation["requestBody"] = {{"required", true}, {"content", content_of(row.operation.request)}};
  }
  return operation;
}

Bytes openapi_document(const std::string& version) {
  Json document{
      {"openapi", "3.1.0"},
      {"info",
       {{"title", "Naru"},
        {"version", version},
        {"description",
         "Times are Unix milliseconds. `x-role` is the lowest role that may call an "
         "operation, and `x-allowed-limits` has the limits that the token may have: `devices`, "
         "`commands` and `times`. `x-event-data` is the data of a server-sent event, and "
         "`x-stream-payloads` has the payload of each built-in stream. A later release "
         "can add fields and enum values."}}}};
  document["security"].push_back({{"bearer", Json::array()}});
  for (const RouteRow& row : route_table()) {
    if (row.role == Role::peer) continue;
    const Bytes method = ascii_lower(row.method);
    document["paths"]["/" + Bytes{row.pattern}][method] = operation_of(row);
  }
  document["components"]["securitySchemes"]["bearer"] = {{"type", "http"}, {"scheme", "bearer"}};
  document["components"]["schemas"] = body_schemas();
  document["x-stream-payloads"] = {{"presence", schema_reference("PresenceEvent")},
                                   {"commands", schema_reference("CommandEvent")},
                                   {"audit", schema_reference("AuditEvent")},
                                   {"alerts", schema_reference("AlertEvent")},
                                   {"trips", schema_reference("Trip")}};
  return dump(document);
}

}  // namespace

Answer get_openapi(Call call) {
  static const Bytes document = openapi_document(call.control->facts().version);
  co_return HttpResponse{200, document, {}};
}

}  // namespace naru::broker
