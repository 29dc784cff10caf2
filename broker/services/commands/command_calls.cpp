// broker/services/commands/command_calls.cpp
#include "broker/services/commands/command_calls.hpp"

#include <nlohmann/json.hpp>

#include "broker/calls/ask.hpp"
#include "broker/fleet/device/state_condition.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/mqtt/device_pattern.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/services/devices/device_filter.hpp"
#include "broker/session/context/device_names.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "storage/base/base64.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t outcome_result_bytes = 1'024;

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
      const BytesView owner = device_of_client(core.settings().fleet, id);
      if (owner != id && matches_device(pattern, owner)) continue;  // Its program is no second car.
      const std::optional<bool> is_selected = filter.test(core, lane.devices(), id);
      if (!is_selected) answer["left_out"] = answer["left_out"].get<std::uint64_t>() + 1;
      if (is_selected.value_or(false)) answer["ids"].push_back(id);
    }
  };
}

LaneVisitor counter(Bytes id) {
  return [id = std::move(id)](ShardCore& /*core*/, LaneState& lane, Json& answer) {
    Json& totals = answer["counts"];
    const Ledger::StateCounts counts = lane.ledger().campaign_counts(id);
    for (std::size_t state = 0; state < counts.size(); ++state)
      totals[state] = totals[state].get<std::uint64_t>() + counts[state];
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
    LaneState& lane = lanes.lane(cluster::lane_of(device));
    // A batch that an earlier runner has sent can still be uncommitted.
    const CommandRow* const row = lanes.commands().latest(lane, device, batch.command.id);
    if (row == nullptr) continue;
    if (batch.action != CommandBatch::Action::withdraw) {
      lanes.commands().set_paused(lane, *row, batch.action == CommandBatch::Action::pause);
    } else if (state_of(*row) <= CommandState::sent ||
               lanes.context().ask(&CommandDelivery::is_unacknowledged, *row)) {
      lanes.cancel(device, batch.command.id, 0);
    }
  }
  lanes.await_commits(batch.command.device, request);
}

bool read_commands(const ShardBatch& batch, ShardCore& core, Json& outcomes) {
  for (const auto& [place, device] : batch.devices) {
    const LaneId lane = cluster::lane_of(device);
    if (core.tenure(lane) == 0) return false;
    const CommandRow* const row = core.lanes().lane(lane).ledger().find(device, batch.command.id);
    if (row == nullptr) continue;
    // A write of the pause can have failed.
    if (batch.action >= CommandBatch::Action::pause && !has_ended(state_of(*row)) &&
        CommandHolds::find_pause(core.lanes().lane(lane), *row).value_or(PauseRow{}).is_paused !=
            (batch.action == CommandBatch::Action::pause))
      return false;
    const bool has_result =
        batch.action != CommandBatch::Action::send && row->result.size() <= outcome_result_bytes;
    outcomes[place] = {static_cast<unsigned>(state_of(*row)), row->steps.back().at,
                       has_result ? row->result : Bytes{}};
  }
  return true;
}

void add_unknown_places(const ShardBatch& batch, ShardCore& core, Json& places) {
  for (const auto& [place, device] : batch.devices) {
    LaneState& lane = core.lanes().lane(cluster::lane_of(device));
    if (!core.fleet().presence().describe(lane, device)) places.push_back(place);
  }
}

Answer answer_batch(Control* control, Json call) {
  ShardBatch common{static_cast<CommandBatch::Action>(call.at("action").get<unsigned>()), {}, {}};
  if (common.action == CommandBatch::Action::send) {
    CommandSender sender;
    const Bytes stored = decode_base64(call.value("sender", "")).value_or("");
    if (call.contains("sender") && !storage::decode_row(stored, sender)) co_return not_committed();
    common.command = new_command(parse_command(call.at("request").get<Bytes>(), 0).value(), sender,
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
      const bool is_committed = co_await control->commit(shard, std::move(change));
      if (!is_committed) co_return not_committed();
    }
    Question<bool> read = [batch, outcomes, unknown](ShardCore& core) {
      if (!read_commands(batch, core, *outcomes)) return false;
      if (unknown) add_unknown_places(batch, core, *unknown);
      return true;
    };
    const bool is_read = co_await ask<bool>(control, shard, std::move(read));
    if (!is_read) co_return not_committed();
  }
  Json answer;
  answer["outcomes"] = std::move(*outcomes);
  if (unknown) answer["unknown"] = std::move(*unknown);
  co_return reply(answer);
}

// Returns the places of the ids that are in these lanes.
std::vector<std::size_t> places_in(std::span<const Bytes> ids, const LaneSet& lanes) {
  std::vector<std::size_t> places;
  for (std::size_t place = 0; place < ids.size(); ++place) {
    if (lanes[cluster::lane_of(ids[place])]) places.push_back(place);
  }
  return places;
}

// Sends each leader its own devices. REQUIRES: the ids outlive the call.
awaitable<LaneReplies> call_devices(Control* control, std::span<const Bytes> ids, Json call,
                                    FleetHandler serve) {
  LaneSet lanes;
  for (const Bytes& id : ids) lanes.set(cluster::lane_of(id));
  return call_fleet(control, lanes, std::move(call), serve, [ids](Json& body, const LaneSet& led) {
    for (const std::size_t place : places_in(ids, led)) body["devices"].push_back(ids[place]);
  });
}

}  // namespace

Answer answer_command_call(Control* control, Json call) {
  const auto text = [&](const char* name) { return call.at(name).get<Bytes>(); };
  if (text("op") == "batch") return answer_batch(control, std::move(call));
  if (text("op") == "select")
    return visit_lanes(control, call, {{"ids", Json::array()}, {"left_out", 0u}},
                       selector(text("pattern"), text("condition")));
  // A node of release 0.5.0 requires `scanned`.
  return visit_lanes(control, call, {{"counts", CommandCounts{}.by_state}, {"scanned", 0u}},
                     counter(text("id")));
}

awaitable<std::optional<DeviceSelection>> select_devices(Control* control, Bytes pattern,
                                                         Bytes condition, std::size_t limit) {
  const Json call{{"op", "select"}, {"pattern", pattern}, {"condition", condition}};
  DeviceSelection selection;
  for (std::size_t lane = 0; lane < cluster::lane_count; ++lane) {
    const std::optional<Json> answer =
        co_await call_leader(control, lane, call, answer_command_call);
    if (!answer) co_return std::nullopt;
    for (const Json& id : answer->at("ids")) selection.ids.push_back(id.get<Bytes>());
    if (!condition.empty())
      selection.left_out =
          selection.left_out.value_or(0) + answer->value("left_out", std::uint64_t{0});
    if (selection.ids.size() > limit) co_return selection;
  }
  std::ranges::sort(selection.ids);
  co_return selection;
}

awaitable<CommandCounts> count_commands(Control* control, Bytes id) {
  const Json call{{"op", "count"}, {"id", id}};
  auto calling = call_fleet(control, ~LaneSet{}, call, answer_command_call);
  const LaneReplies replies = co_await std::move(calling);
  CommandCounts counts{.gaps = replies.gaps};
  for (const Json& answer : replies.bodies()) {
    for (std::size_t state = 0; state < command_state_count; ++state)
      counts.by_state[state] += answer.at("counts").at(state).get<std::uint64_t>();
  }
  co_return counts;
}

awaitable<std::optional<Json>> call_for_devices(Control* control, std::span<const Bytes> ids,
                                                Json call, FleetHandler serve) {
  const LaneReplies replies = co_await call_devices(control, ids, std::move(call), serve);
  if (replies.gaps.lanes.any()) co_return std::nullopt;
  Json outcomes = Json::array_t(ids.size());
  for (const LaneReplies::Part& part : replies.parts) {
    Json answer = part.json();
    std::size_t i = 0;
    for (const std::size_t place : places_in(ids, part.lanes))
      outcomes[place] = std::move(answer.at("outcomes").at(i++));
  }
  co_return std::optional<Json>{std::in_place, std::move(outcomes)};
}

awaitable<std::optional<CommandOutcomes>> apply_batch(Control* control, CommandBatch batch) {
  Json call{{"op", "batch"},
            {"action", static_cast<unsigned>(batch.action)},
            {"id", batch.id},
            {"request", batch.request}};
  if (!batch.sender.name.empty()) call["sender"] = encode_base64(storage::encode_row(batch.sender));
  const std::optional<Json> answers =
      co_await call_for_devices(control, batch.devices, std::move(call), answer_batch);
  if (!answers) co_return std::nullopt;
  CommandOutcomes outcomes;
  for (const Json& each : *answers) {
    auto& outcome = outcomes.emplace_back();
    if (each.is_null()) continue;
    outcome = {static_cast<CommandState>(each.at(0).get<unsigned>()), each.at(1).get<WallMillis>(),
               each.at(2).get<Bytes>()};
  }
  co_return outcomes;
}

awaitable<std::optional<std::vector<Bytes>>> find_unknown_devices(Control* control,
                                                                  std::vector<Bytes> ids) {
  constexpr std::size_t ids_per_call = 2'000;
  const Json call{{"op", "batch"},
                  {"action", static_cast<unsigned>(CommandBatch::Action::read)},
                  {"id", ""},
                  {"find_unknown", true}};
  std::vector<Bytes> unknown;
  for (std::size_t first = 0; first < ids.size(); first += ids_per_call) {
    const auto some = std::span{ids}.subspan(first, std::min(ids_per_call, ids.size() - first));
    const LaneReplies replies = co_await call_devices(control, some, call, answer_batch);
    if (replies.gaps.lanes.any()) co_return std::nullopt;
    for (const LaneReplies::Part& part : replies.parts) {
      const Json answer = part.json();
      if (!answer.contains("unknown")) co_return std::nullopt;
      const std::vector<std::size_t> places = places_in(some, part.lanes);
      for (const Json& place : answer.at("unknown"))
        unknown.push_back(some[places.at(place.get<std::size_t>())]);
    }
  }
  std::ranges::sort(unknown);
  co_return unknown;
}

}  // namespace naru::broker
