// broker/api/alerts/open_trips.cpp
//
// Lists and ends the trips that are in progress.
#include <nlohmann/json.hpp>

#include "broker/api/alerts/alert_routes.hpp"
#include "broker/api/alerts/open_page.hpp"
#include "broker/calls/ask.hpp"
#include "broker/fleet/alert/open_trip.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

Json open_trips_on_shard(ShardCore& core, const OpenQuery& query) {
  OpenPage<OpenTrip> page{query};
  const auto add = [&](const Bytes& device, std::vector<OpenTrip>& open) {
    if (page.is_beyond(device)) return false;
    for (OpenTrip& trip : open) {
      if (query.selects(device, trip.name)) page.add({{}, device, trip.name}, trip);
    }
    return true;
  };
  core.lanes().each_lane(
      [&](const LaneState& lane) { each_open_trips(lane.devices(), page.first_device(), add); });
  Json trips = Json::array();
  for (const auto& [key, trip] : page.entries()) {
    if (auto entry = parse_json(open_trip_json(trip, key.device)))
      trips.push_back(std::move(*entry));
  }
  return {{"trips", std::move(trips)}, {"next", nullptr}};
}

}  // namespace

// GET /v1/open-trips?trip=&device=&pattern=&limit=&after=
// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a route.
Answer list_open_trips(Call call) {
  const Result<OpenQuery> query = OpenQuery::parse(call.request.query, "trip");
  if (!query) co_return refuse(query.error());
  Question<Json> question = [wanted = *query](ShardCore& core) {
    return open_trips_on_shard(core, wanted);
  };
  const std::vector<Json> parts = co_await ask_all<Json>(call.control, std::move(question));
  co_return reply(merge_open_trips(parts, call.request.query));
}

Json merge_open_trips(const std::vector<Json>& parts, const Query& query) {
  return merge_open_pages(
      parts, "trips", *OpenQuery::parse(query, "trip"), false, [](const Json& each) {
        return OpenKey{{}, each.at("device").get<Bytes>(), each.at("trip").get<Bytes>()};
      });
}

// POST /v1/devices/DEVICE/trips/TRIP/end
// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a route.
Answer end_open_trip(Call call) {
  const Bytes device = call.request.path[2], name = call.request.path[4];
  const auto record = std::make_shared<Bytes>();
  std::function<bool(ShardCore&, std::uint64_t)> end = [device, name, record](
                                                           ShardCore& core, std::uint64_t request) {
    if (core.lanes().decides(device, request))
      *record = core.fleet().alerts().end_trip(device, name, request);
    return true;
  };
  const bool is_committed =
      co_await call.control->commit(call.control->shard_of(device), std::move(end));
  if (!is_committed) co_return not_committed();
  if (!record->empty()) co_return HttpResponse{200, std::move(*record), {}};
  co_return refuse(404, "device '" + device.substr(0, 80) + "' has no open trip '" +
                            name.substr(0, 80) + "'; see GET /v1/open-trips");
}

}  // namespace naru::broker
