// broker/api/alerts/large_zones.cpp
//
// A zone that is too large for a record is stored in the form of packed_zone.hpp. The node that the
// client asks converts it in both directions, on the reader thread.
#include <nlohmann/json.hpp>

#include "broker/api/alerts/alert_routes.hpp"
#include "broker/api/records/record_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/lane_calls.hpp"
#include "broker/rules/zone/packed_zone.hpp"
#include "broker/session/leader/record_set.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "broker/text/json/json_scan.hpp"

namespace naru::broker {
namespace {

// Returns the object with another member in the place of the one named `from`.
template <class Convert>
Result<Bytes> convert_zone_member(BytesView body, BytesView from, BytesView to,
                                  const Convert& convert) {
  const JsonSpan root = whole_json(body);
  if (root.kind != JsonSpan::Kind::object)
    return Error{Errc::invalid, "the body must be a JSON object"};
  JsonObjectWriter json;
  JsonWalk walk{root.raw};
  Bytes scratch;
  for (JsonWalk::Entry each; walk.next(each);) {
    const Bytes name{said({JsonSpan::Kind::text, each.name}, scratch)};
    if (name != from) {
      json.raw(name, each.value.raw);
      continue;
    }
    const Result<Bytes> converted = convert(
        each.value.kind == JsonSpan::Kind::text ? said(each.value, scratch) : each.value.raw);
    if (!converted) return converted.error();
    json.raw(to, *converted);
  }
  return json.finish();
}

Result<Bytes> pack_zone_body(BytesView body) {
  return convert_zone_member(body, "geojson", "packed", [](BytesView geojson) -> Result<Bytes> {
    const auto shapes = read_geojson(geojson);
    if (!shapes) return shapes.error();
    return '"' + pack_zone(*shapes) + '"';
  });
}

Result<Bytes> unpack_zone_body(BytesView body) {
  return convert_zone_member(body, "packed", "geojson", unpack_zone);
}

awaitable<Result<Bytes>> convert_zone(Control* control, Bytes body,
                                      Result<Bytes> (*convert)(BytesView)) {
  std::function<Result<Bytes>(const storage::KvStore&)> work =
      [body = std::move(body), convert](const storage::KvStore&) { return convert(body); };
  return ask_store<Result<Bytes>>(control, std::move(work));
}

// put_definition() refuses a zone that is still too large, which could not be forwarded.
Answer store_zone(Call call) {
  if (call.request.body.size() > zone_record_bytes_max) return put_definition(std::move(call));
  return call_lane(std::move(call), Bytes{RecordSet::key}, put_definition);
}

}  // namespace

// PUT /v1/zones/NAME
Answer put_zone(Call call) {
  if (call.request.body.size() > zone_record_bytes_max) {
    Result<Bytes> packed =
        co_await convert_zone(call.control, std::move(call.request.body), pack_zone_body);
    if (!packed) co_return refuse(packed.error());
    call.request.body = std::move(*packed);
  }
  co_return co_await store_zone(std::move(call));
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of RoutePolicy::after.
Answer unpack_zone_answer(Call call, HttpResponse response) {
  if (response.status >= 300 || response.body.find(R"("packed":")") == Bytes::npos)
    co_return response;
  Result<Bytes> body = co_await convert_zone(call.control, response.body, unpack_zone_body);
  if (body) response.body = std::move(*body);
  co_return response;
}

}  // namespace naru::broker
