// broker/api/alerts/open_alerts.cpp
//
// Lists and acknowledges the alerts that are raised and not yet cleared.
#include <nlohmann/json.hpp>

#include "broker/api/alerts/alert_routes.hpp"
#include "broker/api/alerts/open_page.hpp"
#include "broker/calls/ask.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/shard/shard_core.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {
namespace {

struct OpenAlertQuery : OpenQuery {
  std::optional<bool> is_acknowledged{};
  bool is_inbox = false;  // The unacknowledged ones come first, and of each kind the newest.
};

Result<OpenAlertQuery> parse_open_alert_query(const Query& query) {
  const Bytes sort = text_parameter(query, "sort");
  if (!sort.empty() && sort != "device" && sort != "inbox")
    return Error{Errc::invalid, "sort must be device or inbox"};
  const auto is_acknowledged = flag_parameter(query, "acknowledged");
  if (!is_acknowledged) return is_acknowledged.error();
  const auto common = OpenQuery::parse(query, "alert", sort == "inbox");
  if (!common) return common.error();
  OpenAlertQuery parsed{*common, {}, sort == "inbox"};
  if (!text_parameter(query, "acknowledged").empty()) parsed.is_acknowledged = *is_acknowledged;
  return parsed;
}

// The complement of a time has 20 digits.
Bytes inbox_rank(bool is_acknowledged, WallMillis raised_at) {
  return (is_acknowledged ? "1" : "0") + std::to_string(~raised_at);
}

Json open_alert_entry(BytesView device, const OpenAlert& alert) {
  const bool is_acknowledged = alert.acknowledged_at != 0;
  return {{"alert", alert.name},
          {"device", device},
          {"raised_at", alert.raised_at},
          {"values", parse_json(alert.values).value_or(Json::object())},
          {"acknowledged_at", is_acknowledged ? Json(alert.acknowledged_at) : Json{}},
          {"acknowledged_by", is_acknowledged ? Json(alert.acknowledged_by) : Json{}}};
}

struct InboxCounts {
  std::uint64_t total = 0, unacknowledged = 0;
};

OpenKey inbox_key(const DeviceIndex::InboxEntry& entry) {
  return {inbox_rank(entry.is_acknowledged, ~entry.age), entry.device, entry.alert};
}

// Adds the keys of one lane to the page, and counts all of its alerts that the query selects.
void add_inbox(std::span<const DeviceIndex::InboxEntry> entries, const OpenAlertQuery& query,
               OpenPage<OpenAlert>& page, InboxCounts& counts) {
  using Entry = DeviceIndex::InboxEntry;
  const auto is_new = [](const Entry& each) { return !each.is_acknowledged; };
  const auto is_selected = [&](const Entry& each) {
    return query.selects(each.device, each.alert);
  };
  const auto count = [&](std::span<const Entry> some) {
    const bool selects_all = query.name.empty() && query.device.empty() && query.pattern.empty();
    return selects_all ? some.size()
                       : static_cast<std::size_t>(std::ranges::count_if(some, is_selected));
  };
  const auto first_old = std::ranges::partition_point(entries, is_new);
  const auto begin = query.is_acknowledged == true ? first_old : entries.begin();
  const auto end = query.is_acknowledged == false ? first_old : entries.end();
  const std::size_t unacknowledged = count({begin, first_old});
  counts.unacknowledged += unacknowledged;
  counts.total += unacknowledged + count({first_old, end});
  for (auto at = std::ranges::upper_bound(begin, end, query.after, {}, inbox_key); at != end;
       ++at) {
    OpenAlert unread;
    if (is_selected(*at) && !page.add(inbox_key(*at), unread)) return;
  }
}

OpenAlert read_open_alert(ShardCore& core, const OpenKey& key) {
  OpenAlert found;
  const auto find = [&](const Bytes& device, std::vector<OpenAlert>& open) {
    const auto named = std::ranges::find(open, key.name, &OpenAlert::name);
    if (device == key.device && named != open.end()) found = std::move(*named);
    return false;
  };
  each_open_alerts(core.lanes().lane(cluster::lane_of(key.device)).devices(), key.device, find);
  return found;
}

Json open_alerts_on_shard(ShardCore& core, const OpenAlertQuery& query) {
  OpenPage<OpenAlert> page{query};
  InboxCounts counts;
  const auto add = [&](const Bytes& device, std::vector<OpenAlert>& open) {
    if (page.is_beyond(device)) return false;
    for (OpenAlert& alert : open) {
      const bool is_acknowledged = alert.acknowledged_at != 0;
      if (query.selects(device, alert.name) &&
          query.is_acknowledged.value_or(is_acknowledged) == is_acknowledged)
        page.add({{}, device, alert.name}, alert);
    }
    return true;
  };
  core.lanes().each_lane([&](const LaneState& lane) {
    if (query.is_inbox) return add_inbox(core.fleet().index().inbox(lane), query, page, counts);
    each_open_alerts(lane.devices(), page.first_device(), add);
  });
  Json alerts = Json::array();
  for (const auto& [key, alert] : page.entries())
    alerts.push_back(
        open_alert_entry(key.device, query.is_inbox ? read_open_alert(core, key) : alert));
  return {{"alerts", std::move(alerts)},
          {"next", nullptr},
          {"total", counts.total},
          {"unacknowledged", counts.unacknowledged}};
}

}  // namespace

// GET /v1/open-alerts?alert=&device=&pattern=&acknowledged=&sort=&limit=&after=
Answer list_open_alerts(Call call) {
  const Result<OpenAlertQuery> query = parse_open_alert_query(call.request.query);
  if (!query) co_return refuse(query.error());
  Question<Json> question = [wanted = *query](ShardCore& core) {
    return open_alerts_on_shard(core, wanted);
  };
  const std::vector<Json> parts = co_await ask_all<Json>(call.control, std::move(question));
  co_return reply(merge_open_alerts(parts, call.request.query));
}

Json merge_open_alerts(const std::vector<Json>& parts, const Query& query) {
  const OpenAlertQuery wanted = *parse_open_alert_query(query);
  Json page = merge_open_pages(parts, "alerts", wanted, wanted.is_inbox, [&](const Json& each) {
    const Bytes rank =
        inbox_rank(!each.at("acknowledged_at").is_null(), each.at("raised_at").get<WallMillis>());
    return OpenKey{wanted.is_inbox ? rank : "", each.at("device").get<Bytes>(),
                   each.at("alert").get<Bytes>()};
  });
  if (!wanted.is_inbox) return page;  // Only that order has counted them all.
  for (const char* const count : {"total", "unacknowledged"}) {
    std::uint64_t sum = 0;
    for (const Json& part : parts) sum += part.at(count).get<std::uint64_t>();
    page[count] = sum;
  }
  return page;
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
  const bool is_committed = co_await call.control->commit(shard, std::move(acknowledge));
  if (!is_committed) co_return not_committed();
  const OpenAlertQuery wanted{{name, device, {}, {}, 1}};
  Question<Json> question = [wanted](ShardCore& core) {
    return open_alerts_on_shard(core, wanted);
  };
  const Json page = co_await ask<Json>(call.control, shard, std::move(question));
  for (const Json& alert : page.at("alerts")) {
    if (!alert.at("acknowledged_at").is_null()) co_return reply(alert);
  }
  co_return refuse(404, "device '" + device.substr(0, 80) + "' has no open alert '" +
                            name.substr(0, 80) + "'; see GET /v1/open-alerts");
}

}  // namespace naru::broker
