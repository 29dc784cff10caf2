// broker/api/devices/device_list.cpp
#include "broker/api/devices/device_list.hpp"

#include <algorithm>
#include <map>

#include <nlohmann/json.hpp>

#include "broker/api/call/list_page.hpp"
#include "broker/api/devices/position_list.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/page_budget.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/fleet/mapping/mapping.hpp"
#include "broker/services/devices/tag_calls.hpp"
#include "broker/session/front/front.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {
namespace {

using DeviceOrder = DeviceQuery::Order;

constexpr std::size_t rank_digits = 20;
constexpr std::size_t listed_signals_max = 16, signal_name_bytes_max = 128;
// A filter tests this many devices in one event loop iteration. A node's shards share the steps.
constexpr std::size_t filter_step_devices = 1'000, filter_steps_per_page = 32;

bool is_by_bytes(DeviceOrder order) {
  return order == DeviceOrder::bytes_today || order == DeviceOrder::bytes_month;
}

std::uint64_t bytes_in_order(DeviceOrder order, const TrafficRow& traffic) {
  return (order == DeviceOrder::bytes_today ? traffic.today : traffic.month).bytes();
}

Json traffic_json(const TrafficCounts& counts) {
  return {{"bytes", counts.bytes()},
          {"bytes_in", counts.bytes_in},
          {"bytes_out", counts.bytes_out},
          {"connects", counts.connects}};
}

// Returns the depth of the queue or the bytes by which a device of the API is sorted.
std::uint64_t listed_amount(DeviceOrder order, const Json& device) {
  if (!is_by_bytes(order)) return device.at("queued").get<std::uint64_t>();
  if (!device.contains("traffic")) return 0;
  const char* const period = order == DeviceOrder::bytes_today ? "today" : "month";
  return device.at("traffic").at(period).at("bytes").get<std::uint64_t>();
}

// By last_seen, connected devices come first and by id, since each packet would move them.
Bytes position_of(DeviceOrder order, BytesView id, bool is_connected, WallMillis last_seen,
                  std::uint64_t amount) {
  if (order == DeviceOrder::id) return Bytes{id};
  const std::uint64_t seen = is_connected ? ~std::uint64_t{0} : last_seen;
  const Bytes rank = std::to_string(~(order == DeviceOrder::last_seen ? seen : amount));
  return Bytes(rank_digits - rank.size(), '0').append(rank).append(id);
}

// A clean session's queue is known only to the node of its connection.
std::uint64_t queue_depth(ShardCore& core, LaneState& lane, BytesView device) {
  const Client* const client = lane.find_client(device);
  if (client != nullptr && client->session) return client->session->queue.waiting();
  const Presence* const present = core.lanes().present(device);
  const Connection* const c = present != nullptr ? core.front().find(present->connection) : nullptr;
  return c == nullptr ? 0 : c->outbound.waiting.size() + c->outbound.window.in_flight();
}

Json page_json(Json devices, const Bytes* next) {
  return {{"devices", std::move(devices)}, {"next", next != nullptr ? Json(*next) : Json{}}};
}

Result<std::vector<Bytes>> parse_listed_signals(BytesView text) {
  std::vector<Bytes> names;
  while (!text.empty()) {
    const BytesView name = trim(take_until(text, ','));
    if (name.empty() || name.size() > signal_name_bytes_max || names.size() == listed_signals_max) {
      return Error{Errc::invalid,
                   "signals must be at most 16 names of 1 to 128 bytes, such as speed,gps.lat"};
    }
    names.emplace_back(name);
  }
  return names;
}

Json listed_signals(const Bytes* row, const std::vector<Bytes>& names) {
  const Result<DeviceState> state = decode_state(row);
  Json values;
  for (const Bytes& name : names) {
    Json& value = values[name];
    if (!state) continue;
    JsonPath path;
    for (BytesView rest = name; !rest.empty();) path.emplace_back(Bytes{take_until(rest, '.')});
    Texts texts;
    const StateLeaves& leaves = state->reported.leaves();
    JsonSpan found = read_state_field(leaves, path, texts);
    // The dots can also be a part of one name, as in the Vehicle Signal Specification.
    if (found.kind == JsonSpan::Kind::missing)
      found = read_state_field(leaves, {JsonStep{name}}, texts);
    // With the levels of the page, a deeper value could not be parsed by the node that merges it.
    const auto nested = parse_json(Bytes{"[[[["}.append(found.raw).append("]]]]"));
    if (nested && found.kind != JsonSpan::Kind::missing) value = nested->at(0).at(0).at(0).at(0);
  }
  return values;
}

std::size_t tags_and_signals_bytes(const Json& device) {
  std::size_t bytes = 0;
  for (const char* const field : {"tags", "signals"}) {
    const auto found = device.find(field);
    if (found != device.end() && !found->empty()) bytes += dump(*found).size();
  }
  return bytes;
}

std::size_t listing_bytes(const Json& device) {
  const auto* const identity = device.at("identity").get_ptr<const Bytes*>();
  return device.at("id").get_ref<const Bytes&>().size() +
         (identity != nullptr ? identity->size() : 0) + tags_and_signals_bytes(device);
}

// Keeps the first devices in the order of a query, and one more if there is one. The filter applies
// only to these, in finish().
class PageCollector {
 public:
  PageCollector(ShardCore& core, const DeviceQuery& query)
      : core_(core),
        query_(query),
        capacity_(query.filter.selects_all() ? query.limit : filter_step_devices) {}

  void offer_all() {
    const std::vector<DeviceTag>& tags = query_.filter.tags;
    const auto wanted =
        std::ranges::find_if(tags, [](const auto& tag) { return !tag.value.empty(); });
    if (wanted != tags.end())
      return core_.lanes().each_lane([&](LaneState& lane) { offer_tagged(lane, *wanted); });
    core_.lanes().each_lane([&](LaneState& lane) { offer_ranked(lane); });
    core_.lanes().each_lane([&](LaneState& lane) { offer_unranked(lane); });
  }

  void offer_tagged(LaneState& lane, const DeviceTag& tag) {
    const bool is_by_id = query_.order == DeviceOrder::id;
    for (const auto& each : core_.fleet().index().tagged(lane, tag, is_by_id ? query_.after : "")) {
      if (is_by_id && is_full() && is_beyond_page(each.device)) return;
      if (matches(each.device)) offer(lane, each.device);
    }
  }

  // Offers the devices whose rank is not the lowest: those that were seen, or have a queue or
  // bytes.
  void offer_ranked(LaneState& lane) {
    if (query_.order == DeviceOrder::last_seen) {
      offer_group(lane, Group::connected);
      offer_group(lane, Group::offline);
    } else if (query_.order == DeviceOrder::queued) {
      if (query_.after.empty() && wants_connected(true)) note_connected_queues(lane);
      offer_group(lane, Group::queued);
    } else if (is_by_bytes(query_.order)) {
      core_.fleet().traffic().each(lane, [&](BytesView id, const TrafficRow& traffic) {
        const std::uint64_t bytes = bytes_in_order(query_.order, traffic);
        if (can_enter(position_of(query_.order, id, false, 0, bytes)) && matches(id))
          offer(lane, id);
      });
    }
  }

  // Offers the remaining devices, which follow in the order of their ids.
  void offer_unranked(LaneState& lane) {
    // The row of a device that has just connected is not committed yet.
    if (query_.order != DeviceOrder::last_seen) offer_group(lane, Group::connected);
    if (!wants_connected(false)) return;
    const Bytes rank = position_of(query_.order, {}, false, 0, 0);
    const BytesView after =
        query_.after.starts_with(rank) ? BytesView{query_.after}.substr(rank.size()) : BytesView{};
    const DeviceTable::Devices& devices = lane.devices().devices();
    auto at = devices.lower_bound(std::max(after, BytesView{query_.prefix}));
    for (; at != devices.end() && at->first.starts_with(query_.prefix); ++at) {
      if (is_full() && is_beyond_page(Bytes{rank}.append(at->first))) return;
      if (matches(at->first)) offer(lane, at->first);
    }
  }

  Json finish() {
    Json devices = Json::array();
    PageBudget budget;
    std::size_t tested = 0;
    const Bytes* last = nullptr;
    for (const auto& [position, id] : ids_) {
      const bool is_spent = tested == capacity_ || (query_.may_end_early && budget.is_spent());
      if (devices.size() == query_.limit || is_spent) return page_json(std::move(devices), last);
      const DeviceTable& table = core_.lanes().lane(cluster::lane_of(id)).devices();
      const Bytes* const state = table.find({DeviceRowKind::state, id});
      // The state counts in part: it is decoded, but is not sent.
      const std::size_t state_bytes = state != nullptr ? state->size() / 2 : 0;
      if (query_.filter.matches(core_, table, id)) {
        devices.push_back(device_json(core_, id));
        if (!query_.signals.empty())
          devices.back()["signals"] = listed_signals(state, query_.signals);
        budget.add_entry(state_bytes + listing_bytes(devices.back()));
      } else if (query_.filter.condition) {
        budget.add_entry(state_bytes);
      }
      ++tested;
      last = &position;
    }
    return page_json(std::move(devices), nullptr);
  }

 private:
  using Group = DeviceIndex::Group;
  using Key = DeviceIndex::Key;
  using Step = DeviceIndex::Step;

  // Finds the device's position itself, so an outdated or repeated offer is harmless.
  void offer(LaneState& lane, BytesView id) {
    if (query_.connected &&
        *query_.connected != (core_.lanes().parts().clients.find_device(id) != nullptr))
      return;
    const std::optional<PresenceRow> row = core_.fleet().presence().describe(lane, id);
    if (!row) return;
    Bytes position =
        position_of(query_.order, id, row->connected, row->last_seen, amount_of(lane, id));
    if (!can_enter(position)) return;
    ids_.emplace(std::move(position), id);
    if (ids_.size() > capacity_ + 1) ids_.erase(std::prev(ids_.end()));
  }

  std::uint64_t amount_of(LaneState& lane, BytesView id) const {
    if (is_by_bytes(query_.order))
      return bytes_in_order(query_.order, core_.fleet().traffic().find(lane, id));
    return query_.order == DeviceOrder::queued ? queue_depth(core_, lane, id) : 0;
  }

  void offer_group(LaneState& lane, Group group) {
    const bool is_connected = group == Group::connected;
    if (group != Group::queued && !wants_connected(is_connected)) return;
    const auto depth_of = [&](BytesView id) { return queue_depth(core_, lane, id); };
    const auto position = [&](Key key) {
      return position_of(query_.order, key.id, is_connected, key.rank, key.rank);
    };
    const auto is_before = [&](Key key) {
      return !query_.after.empty() && position(key) <= query_.after;
    };
    core_.fleet().index().scan(lane, group, depth_of, is_before, [&](Key key) {
      if (is_full() && is_beyond_page(position(key))) return Step::stop;
      if (!matches(key.id)) return Step::skipped;
      offer(lane, key.id);
      return Step::used;
    });
  }

  // A connected device's depth changes with each message, so only a first page updates the index.
  void note_connected_queues(LaneState& lane) {
    for (const auto& client : core_.lanes().present_in(lane.lane())) {
      if (queue_depth(core_, lane, client->client_id) != 0)
        core_.fleet().index().note_change(lane.lane(), client->client_id, Group::queued);
    }
  }

  bool wants_connected(bool is_connected) const {
    return query_.connected.value_or(is_connected) == is_connected;
  }
  bool matches(BytesView id) const {
    return id.starts_with(query_.prefix) && contains_in_any_case(id, query_.search) &&
           query_.filter.matches_id(id);
  }
  bool is_full() const { return ids_.size() > capacity_; }
  // REQUIRES: is_full().
  bool is_beyond_page(BytesView position) const { return position >= ids_.rbegin()->first; }
  bool can_enter(BytesView position) const {
    return position > query_.after && (!is_full() || !is_beyond_page(position));
  }

  ShardCore& core_;
  const DeviceQuery& query_;
  const std::size_t capacity_;
  std::map<Bytes, Bytes> ids_;  // By position.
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
  } else if (sort == "bytes_today") {
    parsed.order = DeviceOrder::bytes_today;
  } else if (sort == "bytes_month") {
    parsed.order = DeviceOrder::bytes_month;
  } else if (!sort.empty() && sort != "id") {
    return Error{Errc::invalid, "sort must be id, last_seen, queued, bytes_today or bytes_month"};
  }
  if (!text_parameter(query, "connected").empty()) parsed.connected = *connected;
  parsed.prefix = text_parameter(query, "prefix");
  parsed.search = text_parameter(query, "search");
  if (parsed.search.size() > search_bytes_max) {
    return Error{Errc::invalid, "search can have at most 64 bytes"};
  }
  auto signals = parse_listed_signals(text_parameter(query, "signals"));
  if (!signals) return signals.error();
  parsed.signals = std::move(*signals);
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
  if (const BytesView gateway = core.fleet().presence().gateway_of(device, *row); !gateway.empty())
    json["gateway"] = gateway;
  json["disconnect_reason"] = text(has_ended ? disconnect_reason_name(row->reason) : "");
  json["queued"] = queue_depth(core, lane, device);
  const TrafficRow traffic = core.fleet().traffic().find(lane, device);
  json["traffic"] = {{"today", traffic_json(traffic.today)},
                     {"month", traffic_json(traffic.month)}};
  json["position"] = position_json(lane.devices(), device, core.lanes().context().wall);
  json["tags"] = tags_json(decode_tags(lane.devices().find({DeviceRowKind::tags, device})).tags);
  if (const MappingSet* const mappings = core.settings().fleet.mappings.get()) {
    if (const auto names = mappings->names_of(device); !names.empty())
      json["mapped_commands"] = names;
  }
  return json;
}

awaitable<Json> device_page(Control* control, std::uint16_t shard, DeviceQuery query) {
  const std::size_t steps = std::max<std::size_t>(1, filter_steps_per_page / control->shards());
  Json devices = Json::array();
  PageBudget budget;
  for (std::size_t step = 0; step < steps && query.limit != 0 && !budget.is_spent(); ++step) {
    Question<Json> question = [query](ShardCore& core) {
      PageCollector page{core, query};
      page.offer_all();
      return page.finish();
    };
    Json part = co_await ask<Json>(control, shard, std::move(question));
    if (query.filter.selects_all()) co_return part;
    for (Json& each : part.at("devices")) {
      budget.add_entry(listing_bytes(each));
      devices.push_back(std::move(each));
      --query.limit;
    }
    if (part.at("next").is_null()) co_return page_json(std::move(devices), nullptr);
    query.after = part.at("next").get<Bytes>();
  }
  co_return page_json(std::move(devices), &query.after);
}

Json merge_devices(const std::vector<Json>& parts, const Query& query) {
  const DeviceQuery wanted = *parse_device_query(query);
  const auto cursor_of = [&](const Json& each) {
    const Json& seen = each.at("last_seen");
    return position_of(
        wanted.order, each.at("id").get_ref<const Bytes&>(), each.at("connected").get<bool>(),
        seen.is_null() ? 0 : seen.get<WallMillis>(), listed_amount(wanted.order, each));
  };
  return ListPage{"devices", cursor_of, wanted.limit, std::less{}, tags_and_signals_bytes}.merge(
      parts);
}

}  // namespace naru::broker
