// broker/services/commands/command_calls.cpp
#include "broker/services/commands/command_calls.hpp"

#include "broker/calls/ask.hpp"
#include "broker/fleet/device/state_condition.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/mqtt/device_pattern.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/services/commands/device_calls.hpp"
#include "broker/services/devices/device_filter.hpp"
#include "broker/session/context/device_names.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "storage/base/base64.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t outcome_result_bytes = 1'024;

LaneVisitor<SelectDevices::Reply> selector(Bytes pattern, const Bytes& condition_text) {
  DeviceFilter filter;
  if (!condition_text.empty()) filter.condition = StateCondition::parse(condition_text).value();

  return [pattern = std::move(pattern), filter](ShardCore& core, LaneState& lane,
                                                SelectDevices::Reply& answer) {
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
      if (!is_selected) answer.left_out = answer.left_out.value_or(0) + 1;
      if (is_selected.value_or(false)) answer.ids.emplace_back(id);
    }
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

bool read_commands(const ShardBatch& batch, ShardCore& core, ApplyBatch::Reply& answer) {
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
    answer.outcomes[place].emplace(state_of(*row), row->steps.back().at,
                                   has_result ? row->result : Bytes{});
  }
  return true;
}

void add_unknown_places(const ShardBatch& batch, ShardCore& core,
                        std::vector<std::size_t>& places) {
  for (const auto& [place, device] : batch.devices) {
    LaneState& lane = core.lanes().lane(cluster::lane_of(device));
    if (!core.fleet().presence().describe(lane, device)) places.push_back(place);
  }
}

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a call.
awaitable<Served<SelectDevices::Reply>> SelectDevices::serve(Call call, Request request) {
  return visit_lanes<Reply>(call.control, std::move(request.lanes),
                            selector(std::move(request.pattern), request.condition));
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a call.
awaitable<Served<CountCommands::Reply>> CountCommands::serve(Call call, Request request) {
  LaneVisitor<Reply> add = [id = std::move(request.id)](ShardCore& /*core*/, LaneState& lane,
                                                        Reply& sum) {
    const Ledger::StateCounts counts = lane.ledger().campaign_counts(id);
    for (std::size_t state = 0; state < counts.size(); ++state) sum.counts[state] += counts[state];
  };
  return visit_lanes<Reply>(call.control, std::move(request.lanes), std::move(add));
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a call.
awaitable<Served<ApplyBatch::Reply>> ApplyBatch::serve(Call call, Request request) {
  Control* const control = call.control;
  ShardBatch common{request.action, {}, {}};
  if (common.action == CommandBatch::Action::send) {
    CommandSender sender;
    const Bytes stored = decode_base64(request.sender.value_or("")).value_or("");
    if (request.sender && !storage::decode_row(stored, sender))
      co_return std::unexpected{not_committed()};
    common.command = new_command(parse_command(request.request.value_or(""), 0).value(), sender,
                                 control->wall(), control->store_now());
  }
  common.command.id = request.id;
  std::vector<ShardBatch> batches(control->shards(), common);
  for (std::size_t i = 0; i < request.devices.size(); ++i) {
    ShardBatch& batch = batches[control->shard_of(request.devices[i])];
    batch.devices.emplace_back(i, std::move(request.devices[i]));
  }
  const auto answer = std::make_shared<Reply>();
  answer->outcomes.resize(request.devices.size());
  if (request.find_unknown.has_value()) answer->unknown.emplace();
  for (std::uint16_t shard = 0; shard < control->shards(); ++shard) {
    const ShardBatch batch = std::move(batches[shard]);
    if (batch.devices.empty()) continue;
    if (batch.action != CommandBatch::Action::read) {
      std::function<bool(ShardCore&, std::uint64_t)> change = [batch](ShardCore& core,
                                                                      std::uint64_t commit) {
        change_commands(batch, core, commit);
        return true;
      };
      const bool is_committed = co_await control->commit(shard, std::move(change));
      if (!is_committed) co_return std::unexpected{not_committed()};
    }
    Question<bool> read = [batch, answer](ShardCore& core) {
      if (!read_commands(batch, core, *answer)) return false;
      if (answer->unknown) add_unknown_places(batch, core, *answer->unknown);
      return true;
    };
    const bool is_read = co_await ask<bool>(control, shard, std::move(read));
    if (!is_read) co_return std::unexpected{not_committed()};
  }
  co_return std::move(*answer);
}

awaitable<std::optional<DeviceSelection>> select_devices(Control* control, Bytes pattern,
                                                         Bytes condition, std::size_t limit) {
  const SelectDevices::Request request{std::move(pattern), std::move(condition)};
  DeviceSelection selection;
  for (std::size_t lane = 0; lane < cluster::lane_count; ++lane) {
    auto answer = co_await call_leader<SelectDevices>(own_call(control), lane, request);
    if (!answer) co_return std::nullopt;
    std::ranges::move(answer->ids, std::back_inserter(selection.ids));
    if (!request.condition.empty())
      selection.left_out = selection.left_out.value_or(0) + answer->left_out.value_or(0);
    if (selection.ids.size() > limit) co_return selection;
  }
  std::ranges::sort(selection.ids);
  co_return selection;
}

awaitable<CommandCounts> count_commands(Control* control, Bytes id) {
  const CountCommands::Request request{std::move(id)};
  const auto replies = co_await call_leaders<CountCommands>(own_call(control), ~LaneSet{}, request);
  CommandCounts counts{.gaps = replies.gaps};
  for (const auto& part : replies.parts) {
    for (std::size_t state = 0; state < command_state_count; ++state)
      counts.by_state[state] += part.reply.counts[state];
  }
  co_return counts;
}

awaitable<std::optional<CommandOutcomes>> apply_batch(Control* control, CommandBatch batch) {
  ApplyBatch::Request request{batch.action, std::move(batch.id), std::move(batch.request)};
  if (!batch.sender.name.empty()) request.sender = encode_base64(storage::encode_row(batch.sender));
  auto answers = co_await call_for_devices<ApplyBatch>(control, batch.devices, std::move(request));
  if (!answers) co_return std::nullopt;
  CommandOutcomes outcomes;
  for (auto& each : *answers) {
    auto& outcome = outcomes.emplace_back();
    if (each) outcome = std::make_from_tuple<CommandOutcome>(std::move(*each));
  }
  co_return outcomes;
}

awaitable<std::optional<std::vector<Bytes>>> find_unknown_devices(Control* control,
                                                                  std::vector<Bytes> ids) {
  constexpr std::size_t ids_per_call = 2'000;
  const ApplyBatch::Request request{.find_unknown = true};
  std::vector<Bytes> unknown;
  for (std::size_t first = 0; first < ids.size(); first += ids_per_call) {
    const auto some = std::span{ids}.subspan(first, std::min(ids_per_call, ids.size() - first));
    const auto replies = co_await call_device_leaders<ApplyBatch>(control, some, request);
    if (replies.gaps.lanes.any()) co_return std::nullopt;
    for (const auto& part : replies.parts) {
      if (!part.reply.unknown) co_return std::nullopt;
      const std::vector<std::size_t> places = places_in(some, part.lanes);
      for (const std::size_t place : *part.reply.unknown) unknown.push_back(some[places.at(place)]);
    }
  }
  std::ranges::sort(unknown);
  co_return unknown;
}

}  // namespace naru::broker
