// broker/services/commands/queued_reason.cpp
#include "broker/services/commands/queued_reason.hpp"

#include "broker/fleet/aws_iot/job_documents.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/fleet/mapping/mapping.hpp"
#include "broker/session/context/command_obstacle.hpp"
#include "broker/session/context/command_route.hpp"
#include "broker/session/front/front.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/session/publish/publisher.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/ascii_case.hpp"

namespace naru::broker {
namespace {

// Returns nothing if the device has no session, and no connection on this shard.
std::optional<std::vector<storage::FilterRow>> filters_of_device(ShardCore& core, LaneState& lane,
                                                                 BytesView device) {
  const Client* const client = lane.find_client(device);
  if (client != nullptr && client->session) return client->session->filters.rows();
  const Presence* const presence = core.lanes().present(device);
  const Connection* const connection =
      presence != nullptr ? core.front().find(presence->connection) : nullptr;
  if (connection == nullptr) return std::nullopt;
  return connection->subscriptions.filters.rows();
}

Bytes why_unreachable(ShardCore& core, const Bytes& device, BytesView topic) {
  return "No client with the id '" + device + "' is connected." +
         (core.publisher().has_subscriber(topic)
              ? " Another client subscribes to the topic, but commands go only to the client id of "
                "their device."
              : "");
}

// Returns an empty string unless the gate keeps the command from its device.
Bytes explain_verdict(const CommandVerdict& decided) {
  using enum verdict::Wait::Reason;
  const auto* const wait = std::get_if<verdict::Wait>(&decided);
  switch (wait != nullptr ? wait->reason : ended) {
    case restore:
      return "It is held, because it comes from a backup, or from a copy that was left after a "
             "loss of data such as a forced removal, and may have run already. See naru held.";
    case clock:
      return "It is held, because the broker started with a wrong clock and it may have expired. "
             "See naru held.";
    case pause: return Bytes{sentence(CommandReason::paused)};
    case sender: return Bytes{sentence(CommandReason::sender_unconfirmed)};
    case unheard:
      return "The broker cannot store the device's reports, so an MQTT 3 reply would wait behind "
             "them. See naru status.";
    case waiting_guard: return "The guard is waiting: " + wait->guard_failure + ".";
    case device:
    case ended:
    case overdue:
    case guard: break;
  }
  return {};
}

// Returns an empty string unless the device has mappings, and none of them covers the command.
Bytes explain_unmapped(ShardCore& core, LaneState& lane, const CommandRow& command) {
  const FleetSettings& fleet = core.settings().fleet;
  if (!fleet.mappings || fleet.mappings->find(command) != nullptr) return {};
  if (fleet.aws_iot && command.name.starts_with(job_only_prefix)) return {};
  Bytes names;
  for (const Bytes& name : fleet.mappings->names_of(command.device))
    names.append(names.empty() ? "" : ", ").append(name);
  if (names.empty()) return {};
  const auto known = core.fleet().presence().describe(lane, command.device);
  const bool is_online =
      core.lanes().present(command.device) != nullptr || (known && known->connected);
  return "No mapping of this device has the command '" + command.name +
         "'. Its commands are: " + names + (is_online ? "." : ". The device is offline.");
}

}  // namespace

Bytes warn_of_job_id(const ShardCore& core, BytesView name, BytesView id) {
  constexpr std::size_t job_id_bytes = 64;
  const bool is_valid = id.size() <= job_id_bytes && is_alphanumeric_or(id, "_-");
  if (is_valid || !core.settings().fleet.aws_iot || name.starts_with(command_only_prefix))
    return {};
  return "A device may ignore a job with the id '" + Bytes{id} +
         "', because AWS allows only up to 64 letters, digits, '_' and '-'.";
}

QueuedReason find_queued_reason(ShardCore& core, const CommandRow& command) {
  const Bytes& device = command.device;
  LaneState& lane = core.lanes().lane(cluster::lane_of(device));
  const CommandVerdict decided =
      core.lanes().commands().decide(lane, command, CommandPurpose::preview);
  if (waits_for(decided, {verdict::Wait::Reason::restore, verdict::Wait::Reason::clock}))
    return {explain_verdict(decided)};
  if (const CommandDelay delay = core.lanes().commands().delays().ask_protocols(command);
      delay.reason != CommandReason::none) {
    const Bytes obstacle = explain_verdict(decided);
    return {obstacle.empty() ? delay.text : obstacle};
  }
  if (const BytesView fault = core.lanes().commands().reply_fault(command); !fault.empty())
    return {"The device's reply could not be read: " + Bytes{fault} + "."};
  const auto* const attachment = core.lanes().parts().gateways.serving(command.device);
  if (attachment != nullptr && state_of(command) == CommandState::sent)
    return {"The gateway '" + attachment->gateway + "' has not reported it as delivered."};
  if (state_of(command) != CommandState::queued) return {};
  const ShardSettings& settings = core.settings();
  const Presence* const presence = core.lanes().present(device);
  const Bytes topic = command_topic(settings.command_prefix, device, command.id);
  const auto filters = filters_of_device(core, lane, device);
  const bool may_be_job = settings.fleet.aws_iot && !command.name.starts_with(command_only_prefix);
  QueuedReason reason;
  const auto add = [&reason](const Bytes& text) {
    if (!text.empty()) reason.text.append(reason.text.empty() ? "" : " ").append(text);
  };
  const bool is_subscribed =
      (presence != nullptr && presence->takes_commands) || command.session != 0;
  if (!is_subscribed && attachment == nullptr) add(explain_unmapped(core, lane, command));
  if (!reason.text.empty()) {
    add(explain_verdict(decided));
    return reason;
  }
  if (presence == nullptr && attachment == nullptr)
    add(filters ? Bytes{sentence(CommandReason::offline)} : why_unreachable(core, device, topic));
  if (filters && attachment == nullptr) {
    add(may_be_job ? find_mistaken_filter(settings, *filters, device)
                   : find_command_obstacle(settings, *filters, device, {device, command.id}));
  }
  add(explain_verdict(decided));
  const bool awaits_fetch =
      may_be_job && (!is_subscribed || command.name.starts_with(job_only_prefix));
  if (awaits_fetch) add(warn_of_job_id(core, command.name, command.id));
  if (presence == nullptr || !reason.text.empty()) return reason;
  if (awaits_fetch) {
    return {
        "The device has not started it as a job. As a command it needs a subscription with QoS 1 "
        "to " +
        command_topic(settings.command_prefix, device, "+") + " or to its AWS IoT topic."};
  }
  if (!settings.fleet.aws_iot || !is_subscribed) reason.topic_to_explain = topic;
  return reason;
}

}  // namespace naru::broker
