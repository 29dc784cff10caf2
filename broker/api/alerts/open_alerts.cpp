// broker/api/alerts/open_alerts.cpp
//
// Lists and acknowledges the alerts that are raised and not yet cleared. A page is sorted by device
// and alert, and `next` is ALERT/DEVICE of its last entry.
#include <algorithm>
#include <map>

#include <nlohmann/json.hpp>

#include "broker/api/alerts/alert_routes.hpp"
#include "broker/api/call/ask.hpp"
#include "broker/api/call/list_page.hpp"
#include "broker/fleet/device/device_pattern.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

constexpr NumberRange open_alert_page{1, 1'000, 100};

struct OpenAlertKey {
  Bytes device, alert;

  auto operator<=>(const OpenAlertKey&) const = default;
  static OpenAlertKey parse(BytesView cursor) {
    const BytesView name = take_until(cursor, '/');
    return {Bytes{cursor}, Bytes{name}};
  }
};

struct OpenAlertQuery {
  Bytes alert, device, pattern;  // Each is empty for all.
  OpenAlertKey after;
  std::size_t limit = 0;
};

Json open_alert_entry(BytesView device, const OpenAlert& alert) {
  const bool is_acknowledged = alert.acknowledged_at != 0;
  return {{"alert", alert.name},
          {"device", device},
          {"raised_at", alert.raised_at},
          {"values", parse_json(alert.values).value_or(Json::object())},
          {"acknowledged_at", is_acknowledged ? Json(alert.acknowledged_at) : Json{}},
          {"acknowledged_by", is_acknowledged ? Json(alert.acknowledged_by) : Json{}}};
}

Json open_alerts_on_shard(ShardCore& core, const OpenAlertQuery& query) {
  std::map<OpenAlertKey, OpenAlert> found;  // The page, and one more.
  core.lanes().each_lane([&](const LaneState& lane) {
    if (lane.devices().count(DeviceRowKind::alerts) == 0) return;
    const DeviceTable::Devices& devices = lane.devices().devices();
    for (auto at = devices.lower_bound(std::max(query.after.device, query.device));
         at != devices.end(); ++at) {
      const Bytes& id = at->first;
      if (!query.device.empty() && id != query.device) return;
      if (found.size() > query.limit && id > found.rbegin()->first.device) return;
      if (at->second.other_rows == 0) continue;
      if (!query.pattern.empty() && !matches_device(query.pattern, id)) continue;
      for (OpenAlert& alert : LaneAlerts::open_alerts(lane, id)) {
        OpenAlertKey key{id, alert.name};
        if (key <= query.after || (!query.alert.empty() && alert.name != query.alert)) continue;
        found.emplace(std::move(key), std::move(alert));
        if (found.size() > query.limit + 1) found.erase(std::prev(found.end()));
      }
    }
  });
  Json alerts = Json::array();
  for (const auto& [key, alert] : found) alerts.push_back(open_alert_entry(key.device, alert));
  return {{"alerts", std::move(alerts)}, {"next", nullptr}};
}

}  // namespace

// Other nodes do not see the token, so its pattern travels in the query.
std::optional<HttpResponse> scope_open_alerts(HttpRequest& request) {
  if (request.grant.devices.empty()) return std::nullopt;
  const Bytes wanted = text_parameter(request.query, "pattern");
  if (!wanted.empty() && wanted != request.grant.devices) {
    return refuse(403, "a token with a device pattern cannot choose another; omit pattern");
  }
  set_parameter(request, "pattern", request.grant.devices);
  return std::nullopt;
}

// GET /v1/open-alerts?alert=&device=&pattern=&limit=&after=
Answer list_open_alerts(Call call) {
  const Query& query = call.request.query;
  const auto limit = number_parameter(query, "limit", open_alert_page);
  if (!limit) co_return refuse(limit.error());
  const OpenAlertQuery wanted{text_parameter(query, "alert"), text_parameter(query, "device"),
                              text_parameter(query, "pattern"),
                              OpenAlertKey::parse(text_parameter(query, "after")),
                              static_cast<std::size_t>(*limit)};
  if (wanted.after.device.empty() != wanted.after.alert.empty()) {
    co_return refuse(400, "after must be the `next` of the previous page");
  }
  if (!wanted.pattern.empty() && !is_device_pattern(wanted.pattern)) {
    co_return refuse(400, "pattern must be a device pattern, such as car-*");
  }
  Question<Json> question = [wanted](ShardCore& core) {
    return open_alerts_on_shard(core, wanted);
  };
  auto asking = ask_all<Json>(call.control, std::move(question));
  const std::vector<Json> parts = co_await std::move(asking);
  co_return reply(merge_open_alerts(parts, query));
}

Json merge_open_alerts(const std::vector<Json>& parts, const Query& query) {
  const ListPage page{
      "alerts",
      [](const Json& each) {
        return each.at("alert").get<Bytes>() + "/" + each.at("device").get<Bytes>();
      },
      static_cast<std::size_t>(*number_parameter(query, "limit", open_alert_page)),
      [](BytesView a, BytesView b) { return OpenAlertKey::parse(a) < OpenAlertKey::parse(b); },
      [](const Json& each) { return dump(each).size(); }};
  return page.merge(parts);
}

// A forwarded request has no caller, so the name replaces the body.
std::optional<HttpResponse> name_acknowledger(HttpRequest& request) {
  request.body = request.caller;
  return std::nullopt;
}

// POST /v1/devices/DEVICE/alerts/ALERT/acknowledge
Answer acknowledge_alert(Call call) {
  const Bytes device = call.request.path[2], name = call.request.path[4];
  const std::uint16_t shard = call.control->shard_of(device);
  std::function<bool(ShardCore&, std::uint64_t)> acknowledge =
      [device, name, by = call.request.body](ShardCore& core, std::uint64_t request) {
        if (core.lanes().decides(device, request))
          core.fleet().alerts().acknowledge(device, name, by, request);
        return true;
      };
  auto committing = call.control->commit(shard, std::move(acknowledge));
  const bool is_committed = co_await std::move(committing);
  if (!is_committed) co_return not_committed();
  const OpenAlertQuery wanted{name, device, {}, {}, 1};
  Question<Json> question = [wanted](ShardCore& core) {
    return open_alerts_on_shard(core, wanted);
  };
  auto asking = ask<Json>(call.control, shard, std::move(question));
  const Json page = co_await std::move(asking);
  for (const Json& alert : page.at("alerts")) {
    if (!alert.at("acknowledged_at").is_null()) co_return reply(alert);
  }
  co_return refuse(404, "device '" + device.substr(0, 80) + "' has no open alert '" +
                            name.substr(0, 80) + "'; see GET /v1/open-alerts");
}

}  // namespace naru::broker
