// broker/api/fleet_answers.cpp
#include "broker/api/call/fleet_answers.hpp"

#include <nlohmann/json.hpp>

#include "broker/api/call/ask.hpp"
#include "broker/api/call/command_request.hpp"
#include "broker/api/call/fleet_calls.hpp"
#include "broker/api/commands/sender_calls.hpp"
#include "broker/api/devices/device_filter.hpp"
#include "broker/api/devices/tag_calls.hpp"
#include "broker/api/devices/unknown_names.hpp"
#include "broker/fleet/device/device_pattern.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/session/front/connection_values.hpp"
#include "broker/session/front/front.hpp"
#include "storage/base/base64.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t outcome_result_bytes = 1'024;

bool is_led_by(const ShardCore& core, LaneId lane) {
  return core.settings().leader_of(lane) == core.settings().place();
}

LaneVisitor selector(Bytes pattern, const Bytes& condition_text) {
  DeviceFilter filter;
  if (!condition_text.empty()) filter.condition = StateCondition::parse(condition_text).value();

  return [pattern = std::move(pattern), filter](ShardCore& core, LaneState& lane, Json& answer) {
    std::set<BytesView> ids;
    const auto offer = [&](BytesView id) {
      if (id.size() <= selected_id_bytes && matches_device(pattern, id)) ids.insert(id);
    };
    for (const auto& [id, device] : lane.devices().devices()) offer(id);
    // The row of a device that has just connected is not committed yet.
    for (const auto& presence : core.lanes().present_in(lane.lane())) offer(presence->client_id);
    for (const BytesView id : ids) {
      if (!check_device(id) || !core.fleet().presence().describe(lane, id)) continue;
      if (filter.matches(core, lane.devices(), id)) answer["ids"].push_back(id);
    }
  };
}

LaneVisitor name_finder(Bytes pattern, const Bytes& condition_text) {
  return [pattern = std::move(pattern),
          fields = StateCondition::parse(condition_text).value().fields()](
             ShardCore& /*core*/, LaneState& lane, Json& answer) {
    const DeviceTable& table = lane.devices();
    std::set<std::size_t> places;
    for (const auto& [id, device] : table.devices()) {
      if (places.size() == fields.paths().size() + fields.tags().size()) break;
      if (!matches_device(pattern, id)) continue;
      add_known_names(fields, table.find({DeviceRowKind::state, id}),
                      table.find({DeviceRowKind::tags, id}), places);
    }
    for (const std::size_t place : places) answer["names"].push_back(place);
  };
}

LaneVisitor counter(Bytes id) {
  return [id = std::move(id)](ShardCore& /*core*/, LaneState& lane, Json& answer) {
    const auto add = [](Json& total, std::uint64_t more) {
      total = total.get<std::uint64_t>() + more;
    };
    Json& counts = answer["counts"];
    lane.ledger().each_with_id(id, [&](const CommandRow& row) {
      add(counts[static_cast<std::size_t>(state_of(row))], 1);
    });
    add(answer["scanned"], lane.ledger().devices());
  };
}

struct ShardBatch {
  CommandBatch::Action action = CommandBatch::Action::read;
  NewCommand command;
  std::vector<std::pair<std::size_t, Bytes>> devices;  // With their places in the request.
};

void change_commands(ShardBatch batch, ShardCore& core, std::uint64_t request) {
  LaneShard& lanes = core.lanes();
  for (const auto& [place, device] : batch.devices) {
    batch.command.device = device;
    if (batch.action == CommandBatch::Action::send) {
      lanes.submit(batch.command, 0);
      continue;
    }
    const CommandRow* const row =
        lanes.lane(cluster::lane_of(device)).ledger().find(device, batch.command.id);
    if (row != nullptr && state_of(*row) <= CommandState::sent)
      lanes.cancel(device, batch.command.id, 0);
  }
  lanes.await_commits(batch.command.device, request);
}

bool read_commands(const ShardBatch& batch, ShardCore& core, Json& outcomes) {
  for (const auto& [place, device] : batch.devices) {
    const LaneId lane = cluster::lane_of(device);
    if (!is_led_by(core, lane)) return false;
    const CommandRow* const row = core.lanes().lane(lane).ledger().find(device, batch.command.id);
    if (row == nullptr) continue;
    outcomes[place] = {static_cast<unsigned>(state_of(*row)), row->steps.back().at,
                       row->result.size() <= outcome_result_bytes ? row->result : Bytes{}};
  }
  return true;
}

void add_unknown_places(const ShardBatch& batch, ShardCore& core, Json& places) {
  for (const auto& [place, device] : batch.devices) {
    LaneState& lane = core.lanes().lane(cluster::lane_of(device));
    if (!core.fleet().presence().describe(lane, device)) places.push_back(place);
  }
}

awaitable<std::optional<Json>> answer_batch(Control* control, Json call) {
  ShardBatch common{static_cast<CommandBatch::Action>(call.at("action").get<unsigned>()), {}, {}};
  if (common.action == CommandBatch::Action::send) {
    CommandSender sender;
    const Bytes stored = decode_base64(call.value("sender", "")).value_or("");
    if (call.contains("sender") && !storage::decode_row(stored, sender)) co_return std::nullopt;
    common.command = new_command(parse_command(call.at("request").get<Bytes>()).value(), sender,
                                 control->wall(), control->store_now());
  }
  common.command.id = call.at("id").get<Bytes>();
  const auto devices = call.at("devices").get<std::vector<Bytes>>();
  std::vector<ShardBatch> batches(control->shards(), common);
  for (std::size_t i = 0; i < devices.size(); ++i)
    batches[control->shard_of(devices[i])].devices.emplace_back(i, devices[i]);
  const auto outcomes = std::make_shared<Json>(Json::array_t(devices.size()));
  const auto unknown =
      call.contains("find_unknown") ? std::make_shared<Json>(Json::array()) : nullptr;
  for (std::uint16_t shard = 0; shard < control->shards(); ++shard) {
    const ShardBatch batch = std::move(batches[shard]);
    if (batch.devices.empty()) continue;
    if (batch.action != CommandBatch::Action::read) {
      std::function<bool(ShardCore&, std::uint64_t)> change = [batch](ShardCore& core,
                                                                      std::uint64_t request) {
        change_commands(batch, core, request);
        return true;
      };
      auto committing = control->commit(shard, std::move(change));
      const bool is_committed = co_await std::move(committing);
      if (!is_committed) co_return std::nullopt;
    }
    Question<bool> read = [batch, outcomes, unknown](ShardCore& core) {
      if (!read_commands(batch, core, *outcomes)) return false;
      if (unknown) add_unknown_places(batch, core, *unknown);
      return true;
    };
    auto reading = ask<bool>(control, shard, std::move(read));
    const bool is_read = co_await std::move(reading);
    if (!is_read) co_return std::nullopt;
  }
  std::optional<Json> answer{std::in_place};
  (*answer)["outcomes"] = std::move(*outcomes);
  if (unknown) (*answer)["unknown"] = std::move(*unknown);
  co_return answer;
}

// Returns null unless the client is connected to this shard.
Json denial_on(ShardCore& core, BytesView client_id, BytesView topic) {
  for (const auto& c : core.front().connections()) {
    if (c->client_id != client_id || !c->is_live()) continue;
    for (const Acl* const acl : {c->access.acl.get(), c->access.token_acl()}) {
      const AclVerdict verdict =
          acl != nullptr ? acl->check(subject_of(*c), Access::read, topic) : AclVerdict{true};
      if (!verdict.allowed) return {{"denial", acl->explain(verdict)}};
    }
    return {{"denial", ""}};
  }
  return {};
}

awaitable<std::optional<Json>> answer_denial(Control* control, Bytes client_id, Bytes topic) {
  Question<Json> question = [client_id, topic](ShardCore& core) {
    return denial_on(core, client_id, topic);
  };
  auto asking = ask<Json>(control, control->shard_of(client_id), std::move(question));
  Json answer = co_await std::move(asking);
  if (answer.is_null()) co_return std::nullopt;
  co_return std::optional<Json>{std::in_place, std::move(answer)};
}

}  // namespace

awaitable<std::optional<Json>> visit_lanes(Control* control, std::vector<LaneId> lanes, Json start,
                                           LaneVisitor visit) {
  const auto answer = std::make_shared<Json>(std::move(start));
  Question<std::size_t> question = [lanes, answer, visit](ShardCore& core) {
    std::size_t visited = 0;
    for (const LaneId lane : lanes) {
      if (lane >= cluster::lane_count || !is_led_by(core, lane)) continue;
      visit(core, core.lanes().lane(lane), *answer);
      ++visited;
    }
    return visited;
  };
  auto asking = ask_all<std::size_t>(control, std::move(question));
  const std::vector<std::size_t> counts = co_await std::move(asking);
  std::size_t visited = 0;
  for (const std::size_t each : counts) visited += each;
  if (visited != lanes.size()) co_return std::nullopt;
  co_return std::optional<Json>{std::in_place, std::move(*answer)};
}

awaitable<std::optional<Json>> answer_fleet_call(Control* control, Json call) {
  const auto text = [&](const char* name) { return call.at(name).get<Bytes>(); };
  const Bytes op = text("op");
  if (op == "batch") return answer_batch(control, std::move(call));
  if (op == "tags") return answer_tags_call(control, std::move(call));
  if (op == "sender") return answer_sender_call(control, std::move(call));
  if (op == "denial") return answer_denial(control, text("client_id"), text("topic"));
  auto lanes = call.at("lanes").get<std::vector<LaneId>>();
  if (op == "select" && call.contains("find_names")) {
    return visit_lanes(control, std::move(lanes), {{"names", Json::array()}},
                       name_finder(text("pattern"), text("condition")));
  }
  if (op == "select") {
    return visit_lanes(control, std::move(lanes), {{"ids", Json::array()}},
                       selector(text("pattern"), text("condition")));
  }
  return visit_lanes(control, std::move(lanes),
                     {{"counts", CommandCounts{}.by_state}, {"scanned", 0u}}, counter(text("id")));
}

}  // namespace naru::broker
