// broker/session/front/mapped_devices.cpp
#include "broker/session/front/mapped_devices.hpp"

#include "broker/session/context/command_topic.hpp"
#include "broker/session/front/connection_values.hpp"
#include "broker/session/topics/result_topic.hpp"

namespace naru::broker {

TopicClass classify_result(const ShardSettings& settings, const Connection& c, BytesView topic) {
  if (c.peer.own_bridge || topic.starts_with('$')) return {};
  for (const ResultTopic& each : *settings.fleet.result_topics) {
    const BytesView device = each.device_of(topic, c.client_id);
    if (!device.empty() && (each.via.empty() || own_user_of(c) == each.via))
      return {TopicKind::device_request, false, device};
  }
  return {};
}

Bytes MappedDevices::find_obstacle(const hop::RecipientCheck& check) {
  const hop::RecipientQuery& query = check.query;
  const Bytes client = "The client '" + query.client_id() + "' ";
  const Connection* const c = context_.find_live(check.connection);
  if (c == nullptr || c->client_id != query.client_id()) return client + "is not connected.";
  if (!query.via.empty() && own_user_of(*c) != query.via)
    return client + "is not authenticated as the user of that name.";
  if (!check.has_session_filter && !any_takes_mapped(c->subscriptions.filters, query.topic))
    return client + "has not subscribed to " + query.topic + ".";
  storage::MessageView view;
  view.topic = query.topic;
  if (!outbound_.can_take(*c, view, 0)) return client + "may not read " + query.topic + ".";
  const Bytes payload(query.payload_bytes, '\0');
  view.payload = payload;
  if (!outbound_.can_take(*c, view, 0)) return client + "has too small a Maximum Packet Size.";
  if (c->output.size() > context_.settings.max_output) return client + "is not reading.";
  return {};
}

void MappedDevices::on(const hop::RecipientCheck& check) {
  const hop::RecipientQuery& query = check.query;
  context_.to_leader(cluster::lane_of(query.device))
      .emplace_back(
          hop::RecipientAnswer{query.device, query.id, check.connection, find_obstacle(check)});
}

void MappedDevices::on(const hop::MappedCommand& command) {
  Connection* const c = context_.find_live(command.connection);
  const storage::MessageRef& message = command.message.message;
  if (c != nullptr && !message->expired(context_.store_now) &&
      outbound_.can_take(*c, message->view(), 0))
    outbound_.write_unqueued(*c, message->view(), 0);
}

}  // namespace naru::broker
