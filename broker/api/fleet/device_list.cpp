// broker/api/fleet/device_list.cpp
#include "broker/api/fleet/device_list.hpp"

#include <algorithm>
#include <map>

#include <nlohmann/json.hpp>

#include "broker/api/fleet/position_list.hpp"
#include "broker/api/query/page_budget.hpp"
#include "broker/session/fleet/lane_fleet.hpp"
#include "broker/session/front/front.hpp"
#include "broker/text/ascii_case.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

using DeviceOrder = DeviceQuery::Order;

constexpr std::size_t rank_digits = 20, search_bytes_max = 64;

// A connected device is seen right now, whenever the page is made.
Bytes position_of(DeviceOrder order, BytesView id, bool is_connected, WallMillis last_seen,
                  std::uint64_t queued) {
  if (order == DeviceOrder::id) return Bytes{id};
  const std::uint64_t seen = is_connected ? ~std::uint64_t{0} : last_seen;
  const Bytes rank = std::to_string(~(order == DeviceOrder::queued ? queued : seen));
  return Bytes(rank_digits - rank.size(), '0').append(rank).append(id);
}

// A clean session's queue is known only to the node of its connection.
std::uint64_t queue_depth(ShardCore& core, LaneState& lane, BytesView device,
                          const PresenceRow& row) {
  const Client* const client = lane.find_client(device);
  if (client != nullptr && client->session) return client->session->queue.waiting();
  const Connection* const c = row.connected ? core.front().find(row.connection) : nullptr;
  return c == nullptr ? 0 : c->outbound.waiting.size() + c->outbound.window.in_flight();
}

bool contains_in_any_case(BytesView id, BytesView part) {
  return part.empty() || !std::ranges::search(id, part, {}, lower_letter, lower_letter).empty();
}

Json page_json(Json devices, const Bytes* next) {
  return {{"devices", std::move(devices)}, {"next", next != nullptr ? Json(*next) : Json{}}};
}

// The state counts in part: it is searched for a position, but is not sent.
std::size_t listing_bytes(ShardCore& core, BytesView id, const Json& device) {
  const Bytes* const state =
      core.lanes().lane(cluster::lane_of(id)).devices().find({DeviceRowKind::state, id});
  const auto* const identity = device.at("identity").get_ptr<const Bytes*>();
  return id.size() + (identity != nullptr ? identity->size() : 0) +
         (state != nullptr ? state->size() / 2 : 0);
}

// Keeps the first devices in the order of a query, and one more if there is one.
class PageCollector {
 public:
  PageCollector(ShardCore& core, const DeviceQuery& query) : core_(core), query_(query) {}

  void offer(BytesView id) {
    if (!id.starts_with(query_.prefix) || !contains_in_any_case(id, query_.search)) return;
    if (query_.order == DeviceOrder::id && !can_enter(id)) return;
    if (query_.connected && *query_.connected != (core_.lanes().present(id) != nullptr)) return;
    LaneState& lane = core_.lanes().lane(cluster::lane_of(id));
    const std::optional<PresenceRow> row = core_.fleet().presence().describe(lane, id);
    if (!row) return;
    const std::uint64_t queued =
        query_.order == DeviceOrder::queued ? queue_depth(core_, lane, id, *row) : 0;
    Bytes position = position_of(query_.order, id, row->connected, row->last_seen, queued);
    if (!can_enter(position)) return;
    ids_.emplace(std::move(position), Listed{id, row->last_seen});
    if (ids_.size() > query_.limit + 1) ids_.erase(std::prev(ids_.end()));
  }

  void offer_lane(const LaneState& lane) {
    const bool is_by_id = query_.order == DeviceOrder::id;
    const DeviceTable::Devices& devices = lane.devices().devices();
    auto at = is_by_id && query_.after >= query_.prefix ? devices.upper_bound(query_.after)
                                                        : devices.lower_bound(query_.prefix);
    for (; at != devices.end() && at->first.starts_with(query_.prefix); ++at) {
      if (is_by_id && !can_enter(at->first)) return;
      if (!is_too_old(at->second.presence)) offer(at->first);
    }
  }

  Json finish() {
    Json devices = Json::array();
    PageBudget budget;
    const Bytes* last = nullptr;
    for (const auto& [position, each] : ids_) {
      if (devices.size() == query_.limit || (query_.may_end_early && budget.is_spent())) {
        return page_json(std::move(devices), last);
      }
      devices.push_back(device_json(core_, each.id));
      budget.add_entry(listing_bytes(core_, each.id, devices.back()));
      last = &position;
    }
    return page_json(std::move(devices), nullptr);
  }

 private:
  struct Listed {
    BytesView id;
    WallMillis last_seen = 0;
  };

  // Returns true if the stored row shows that the device was seen before all of a full page.
  bool is_too_old(BytesView stored) {
    return query_.order == DeviceOrder::last_seen && ids_.size() > query_.limit &&
           storage::decode_row(stored, scratch_) && !scratch_.connected &&
           scratch_.last_seen < ids_.rbegin()->second.last_seen;
  }

  bool can_enter(BytesView position) const {
    return position > query_.after &&
           (ids_.size() <= query_.limit || position < ids_.rbegin()->first);
  }

  ShardCore& core_;
  const DeviceQuery& query_;
  std::map<Bytes, Listed> ids_;  // By position.
  PresenceRow scratch_;
};

}  // namespace

Result<DeviceQuery> parse_device_query(const Query& query) {
  const auto limit = number_parameter(query, "limit", {1, 1000, 100});
  if (!limit) return limit.error();
  const auto connected = flag_parameter(query, "connected");
  if (!connected) return connected.error();
  DeviceQuery parsed;
  const Bytes sort = text_parameter(query, "sort");
  if (sort == "last_seen") {
    parsed.order = DeviceOrder::last_seen;
  } else if (sort == "queued") {
    parsed.order = DeviceOrder::queued;
  } else if (!sort.empty() && sort != "id") {
    return Error{Errc::invalid, "sort must be id, last_seen or queued"};
  }
  if (!text_parameter(query, "connected").empty()) parsed.connected = *connected;
  parsed.prefix = text_parameter(query, "prefix");
  parsed.search = text_parameter(query, "search");
  if (parsed.search.size() > search_bytes_max) {
    return Error{Errc::invalid, "search can have at most 64 bytes"};
  }
  parsed.after = text_parameter(query, "after");
  parsed.limit = static_cast<std::size_t>(*limit);
  return parsed;
}

Json device_json(ShardCore& core, BytesView device) {
  LaneState& lane = core.lanes().lane(cluster::lane_of(device));
  const std::optional<PresenceRow> row = core.fleet().presence().describe(lane, device);
  if (!row) return {};
  const auto text = [](BytesView value) { return value.empty() ? Json{} : Json(value); };
  const auto number = [](std::uint64_t value) { return value == 0 ? Json{} : Json(value); };
  const bool has_ended =
      !row->connected && row->protocol != 0 && row->protocol != PresenceRow::lorawan;
  Json json;
  json["id"] = device;
  json["connected"] = row->connected;
  json["last_seen"] = number(row->last_seen);
  json["connected_at"] = number(row->connected_at);
  json["address"] = text(row->address);
  json["node"] = number(row->node());
  json["protocol"] = text(row->protocol != 0 ? protocol_name(row->protocol) : "");
  json["identity"] = text(row->identity);
  json["disconnect_reason"] = text(has_ended ? disconnect_reason_name(row->reason) : "");
  json["queued"] = queue_depth(core, lane, device, *row);
  json["position"] = position_json(lane.devices().find({DeviceRowKind::state, device}));
  return json;
}

Json device_page(ShardCore& core, const DeviceQuery& query) {
  PageCollector page{core, query};
  core.lanes().each_lane([&](LaneState& lane) {
    page.offer_lane(lane);
    // The row of a device that has just connected is not committed yet.
    for (const auto& presence : core.lanes().present_in(lane.lane()))
      page.offer(presence->client_id);
  });
  return page.finish();
}

Json merge_devices(const std::vector<Json>& parts, const Query& query) {
  const DeviceQuery wanted = *parse_device_query(query);
  std::map<Bytes, const Json*> found;
  const Bytes* end = nullptr;  // The earliest position after which a part has more devices.
  for (const Json& part : parts) {
    const auto* const next = part.at("next").get_ptr<const Bytes*>();
    if (next != nullptr && (end == nullptr || *next < *end)) end = next;
    for (const Json& each : part.at("devices")) {
      const Json& seen = each.at("last_seen");
      found.emplace(
          position_of(wanted.order, each.at("id").get_ref<const Bytes&>(),
                      each.at("connected").get<bool>(), seen.is_null() ? 0 : seen.get<WallMillis>(),
                      each.at("queued").get<std::uint64_t>()),
          &each);
    }
  }
  if (end != nullptr) found.erase(found.upper_bound(*end), found.end());
  const bool has_more = found.size() > wanted.limit;
  while (found.size() > wanted.limit) found.erase(std::prev(found.end()));
  Json devices = Json::array();
  for (const auto& [position, device] : found) devices.push_back(*device);
  return page_json(std::move(devices), has_more ? &found.rbegin()->first : end);
}

}  // namespace naru::broker
