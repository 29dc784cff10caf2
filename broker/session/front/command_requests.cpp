// broker/session/front/command_requests.cpp
#include "broker/session/front/command_requests.hpp"

#include "broker/mqtt/age_claim.hpp"
#include "broker/session/command/command_event.hpp"
#include "broker/session/context/topic_class.hpp"
#include "broker/session/front/answers.hpp"
#include "broker/session/front/connection_values.hpp"
#include "broker/session/front/mount_point.hpp"
#include "broker/session/front/role_limit.hpp"
#include "broker/session/topics/sender_topics.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {
namespace {

using mqtt::ReasonCode;

constexpr std::size_t quoted_name_bytes = 1'024;
constexpr Millis sender_break{100};  // A sender that is silent for this long has caught up.

MqttSender sender_of_publish(const FleetSettings& fleet, const Connection& c,
                             BytesView properties) {
  MqttSender sender{Bytes{granted_user_of(fleet, c)}, c.client_id, c.identity};
  for (const mqtt::Property& each : mqtt::PropertyRange{properties}) {
    if (each.id == mqtt::property::correlation_data) sender.correlation_data = each.bytes;
    if (each.id != mqtt::property::response_topic) continue;
    sender.response_topic = c.peer.mount_point != nullptr ? *c.peer.mount_point : Bytes{};
    sender.response_topic += each.bytes;
  }
  return sender;
}

// It has the members of a state, as far as the request has them.
Bytes refusal_json(const PublishedCommand& request, const CommandAnswer& answer) {
  const std::optional<SendTopic> topic = parse_send_topic(request.topic);
  const auto member = [&](const char* name) {
    const bool has_members = topic && !topic->name;
    const JsonSpan found = has_members ? json_value_at(request.payload, {Bytes{name}}) : JsonSpan{};
    const bool fits = found.kind == JsonSpan::Kind::text && found.raw.size() <= quoted_name_bytes;
    return fits ? found.raw : BytesView{};
  };
  JsonObjectWriter refusal, result;
  refusal.text("device", topic ? topic->device : BytesView{});
  answer.id.empty() ? refusal.raw("id", member("id")) : refusal.text("id", answer.id);
  topic && topic->name ? refusal.text("name", *topic->name) : refusal.raw("name", member("name"));
  const bool can_be_repeat = request.is_resent || !member("id").empty();
  const bool may_exist =
      answer.reason == ReasonCode::unspecified_error || (answer.ignores_ledger && can_be_repeat);
  refusal.text("state", may_exist ? "unknown" : "refused");
  result.text("reason", answer.text);
  refusal.raw("result", result.finish());
  return refusal.finish();
}

}  // namespace

bool CommandRequests::on_publish(Connection& c, const mqtt::Publish& publish, bool is_delayed,
                                 LiveSink& live) {
  if (publish.qos != mqtt::Qos::at_most_once) {
    if (c.reading.is_held) return true;  // The client resends it after its earlier publishes.
    if (!c.inbound.acks.empty()) {       // Its acknowledgement must follow theirs.
      c.reading.block(ReadBlock::draining_acks);
      return false;
    }
  }
  const FleetSettings& fleet = context_.settings.fleet;
  MqttSender sender = sender_of_publish(fleet, c, publish.properties);
  sender.has_password = sender.user != local_user && publisher_.has_password(sender.user);
  const bool wants_result = !sender.response_topic.empty();
  if ((wants_result && !authorizer_.has_answer(c, Denial::Kind::publish, sender.response_topic)) ||
      read_gate_.defers_publish(c, publish.topic, publish.qos, true))
    return false;
  ++context_.counters.publishes_in;
  context_.counters.payload_bytes_in += publish.payload.size();
  PublishedCommand request{c.id,
                           publish.qos,
                           publish.packet_id,
                           publish.dup,
                           Bytes{publish.topic},
                           Bytes{publish.payload.substr(0, published_command_bytes + 1)},
                           c.peer.address,
                           std::move(sender),
                           fleet.command_grants,
                           mqtt::claimed_age(publish.properties).value_or(0),
                           publish.expiry,
                           context_.now};
  std::optional<CommandAnswer> refusal = screen(c, publish, request, is_delayed);
  Bytes fault = wants_result ? check_response_topic(c, request.sender.response_topic) : Bytes{};
  if (!fault.empty()) {
    request.sender.response_topic.clear();
    if (!refusal) refusal = {ReasonCode::not_authorized, std::move(fault)};
  }
  if (refusal) {
    on_answer(request, *refusal, live);
  } else {
    request.waits_for_room = !c.is_v5() || publish.qos == mqtt::Qos::at_most_once;
    Sender& asking = senders_[c.id];
    if (context_.now - asking.answered_at > sender_break) asking.lateness = {};
    request.age_ms += static_cast<std::uint64_t>(asking.lateness / Millis{1});
    request.open_connection = asking.open;
    requests_.push_back(std::move(request));
    c.reading.block(ReadBlock::command_request);
  }
  return true;
}

Bytes CommandRequests::check_response_topic(const Connection& c, BytesView topic) {
  if (topic.size() > response_topic_bytes) return "the Response Topic exceeds 512 bytes";
  if (!is_plain_topic(context_.settings, topic))
    return "the Response Topic is reserved; choose one such as replies/NAME";
  // The result is published in the device's name.
  if (publisher_.has_state_rule(topic))
    return "a rule takes device state from the Response Topic; choose another one";
  const bool is_allowed = authorizer_.acls_allow(c, Denial::Kind::publish, topic) &&
                          authorizer_.service_allows(c, Denial::Kind::publish, topic);
  return is_allowed ? "" : "the client may not write its Response Topic; add that to the ACL";
}

std::optional<CommandAnswer> CommandRequests::screen(const Connection& c,
                                                     const mqtt::Publish& publish,
                                                     const PublishedCommand& request,
                                                     bool is_delayed) const {
  const auto refuse = [](ReasonCode reason, const char* text) {
    return CommandAnswer{reason, text};
  };
  constexpr ReasonCode unfit = ReasonCode::implementation_specific_error;
  if (!parse_send_topic(publish.topic)) {
    return refuse(ReasonCode::topic_name_invalid,
                  "send a command to $commands/DEVICE/send/NAME or $commands/DEVICE/send");
  }
  if (!request.grants)
    return refuse(ReasonCode::not_authorized, "the configuration has no command_grant; add one");
  if (request.sender.user.empty()) {
    return refuse(ReasonCode::not_authorized,
                  "commands need an authenticated user with a command_grant, and no bridge");
  }
  if (!request.grants->has_user(request.sender.user))
    return refuse(ReasonCode::not_authorized, "no command_grant names this user");
  if (!token_allows(c, Access::write, publish.topic))
    return refuse(ReasonCode::not_authorized, "the claim acl of the token denies the topic");
  if (Bytes denial = find_role_denial(c, Access::write, publish.topic); !denial.empty())
    return CommandAnswer{ReasonCode::not_authorized, std::move(denial)};
  if (publish.retain) return refuse(unfit, "a command cannot be retained");
  if (is_delayed) return refuse(unfit, "a command cannot be delayed");
  if (is_too_large(context_.settings, publish.payload))
    return CommandAnswer{unfit, payload_too_large(context_.settings)};
  if (publish.payload.size() > published_command_bytes)
    return refuse(unfit, "the payload exceeds 1 MiB");
  if (request.sender.correlation_data.size() > correlation_data_bytes)
    return refuse(unfit, "the Correlation Data exceeds 256 bytes");
  if (mqtt::claims_age(publish.properties) && !mqtt::claimed_age(publish.properties))
    return refuse(unfit, "the age of the publish is unknown, so it may have expired");
  return std::nullopt;
}

void CommandRequests::on_answer(const PublishedCommand& request, const CommandAnswer& answer,
                                LiveSink& live) {
  if (const auto found = senders_.find(request.connection); found != senders_.end()) {
    Sender& asking = found->second;
    const Duration working = context_.now - request.arrival - answer.paused;
    asking.lateness = std::max(asking.lateness + answer.paused - working, Duration{0});
    asking.answered_at = context_.now;
  }
  const bool has_failed = mqtt::is_failure(answer.reason);
  if (has_failed) publish_refusal(request, answer, live);
  Connection* const c = context_.find_live(request.connection);
  if (c == nullptr) return;
  if (has_failed) context_.report_denial(*c, Denial::Kind::publish, request.topic, answer.text);
  if (c->reading.is_blocked_by(ReadBlock::command_request)) {
    c->reading.unblock(ReadBlock::command_request);
    read_gate_.resume(*c);
  }
  if (request.qos != mqtt::Qos::at_most_once) acknowledge(*c, request, answer);
}

// QoS 0 and MQTT 3 have no other way to report it.
void CommandRequests::publish_refusal(const PublishedCommand& request, const CommandAnswer& answer,
                                      LiveSink& live) {
  const MqttSender& sender = request.sender;
  const Bytes payload = refusal_json(request, answer);
  const auto publish = [&](BytesView topic, BytesView properties) {
    storage::MessageView view;
    view.origin = publisher_.next_origin();
    view.stamp.received_at = context_.wall;
    view.qos = 1;
    view.sender = sender.client_id;
    view.topic = topic;
    view.properties = properties;
    view.payload = payload;
    publisher_.publish(view, nullptr, {}, Publisher::Attempt::only, {}, live);
  };
  BytesView levels = BytesView{request.topic}.substr(sender_topics.size());
  const BytesView device = take_until(levels, '/').substr(0, limits::client_id_bytes);
  if (!sender.user.empty() && mqtt::valid_utf8(device))
    publish(command_state_topic(device, sender.user), {});
  if (!sender.response_topic.empty()) publish(sender.response_topic, response_properties(sender));
}

void CommandRequests::acknowledge(Connection& c, const PublishedCommand& request,
                                  const CommandAnswer& answer) {
  // Without its acknowledgement an MQTT 3 client publishes it again.
  if (answer.reason == ReasonCode::unspecified_error && !c.is_v5())
    return disconnector_.disconnect(c, ReasonCode::server_busy, answer.text);
  const bool is_qos2 = request.qos == mqtt::Qos::exactly_once;
  const auto type = is_qos2 ? mqtt::PacketType::pubrec : mqtt::PacketType::puback;
  const ReasonCode reason = c.is_v5() ? answer.reason : ReasonCode::success;
  if (mqtt::is_failure(reason) && c.handshake.wants_reasons) {
    write_ack_refusal(c, {request.packet_id, type, reason}, answer.text);
  } else {
    write_ack(c, {request.packet_id, type, reason}, context_.settings);
  }
  if (is_qos2 && !mqtt::is_failure(reason)) unreleased_[c.id].insert(request.packet_id);
  context_.send_control_packet(c);
}

bool CommandRequests::complete(Connection& c, mqtt::PacketId id) {
  const auto found = unreleased_.find(c.id);
  if (found == unreleased_.end() || found->second.erase(id) == 0) return false;
  if (found->second.empty()) unreleased_.erase(found);
  write_ack(c, {id, mqtt::PacketType::pubcomp, ReasonCode::success}, context_.settings);
  context_.send_control_packet(c);
  return true;
}

}  // namespace naru::broker
