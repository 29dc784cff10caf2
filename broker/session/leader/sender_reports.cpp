// broker/session/leader/sender_reports.cpp
#include "broker/session/leader/sender_reports.hpp"

#include "broker/session/command/command_event.hpp"
#include "broker/session/leader/device_event.hpp"
#include "broker/session/leader/lane_outboxes.hpp"
#include "broker/session/topics/sender_topics.hpp"

namespace naru::broker {

void SenderReports::add(LaneState& lane, const CommandRow& command, const CommandSender& sender,
                        UnitDraft& unit, CommandReason delay) {
  if (!sender.mqtt) return;
  const MqttSender& client = *sender.mqtt;
  const bool is_final = has_ended(state_of(command));
  // Other nodes accept an owed message only from the leader of its sender's lane.
  const auto owe = [&](BytesView topic, BytesView properties) {
    outboxes_.owe(
        lane, {storage::OutboxKind::will, command.device, 0, 0, true, 0},
        make_device_event(publisher_, command.device, topic, sender_event(command, sender, delay),
                          {0, 0, context_.wall}, properties),
        unit);
  };
  // Without any grant the state topics are not private. A node that starts may not know the
  // subscriptions of the others yet, so a final state does not depend on them.
  const Bytes topic = command_state_topic(command.device, client.user);
  if (context_.settings.fleet.command_grants &&
      (is_final || (context_.room.sessions && publisher_.is_wanted(topic))))
    owe(topic, {});
  if (is_final && !client.response_topic.empty() &&
      is_plain_topic(context_.settings, client.response_topic) &&
      !publisher_.has_state_rule(client.response_topic) &&
      publisher_.admits_late(Late::response, {client.identity, client.client_id},
                             client.response_topic))
    owe(client.response_topic, response_properties(client));
}

}  // namespace naru::broker
