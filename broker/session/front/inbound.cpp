#include "broker/session/front/inbound.hpp"

#include <utility>

#include "broker/mqtt/bridge_path.hpp"
#include "broker/mqtt/encoder.hpp"
#include "broker/mqtt/gateway_protocol.hpp"
#include "broker/session/front/answers.hpp"
#include "broker/session/front/command_reply.hpp"
#include "broker/session/front/connection_values.hpp"
#include "broker/session/front/delayed_topic.hpp"
#include "broker/session/front/device_access.hpp"
#include "broker/session/front/forwarded_properties.hpp"
#include "broker/session/front/mapped_devices.hpp"
#include "broker/session/front/mount_point.hpp"
#include "broker/session/front/reply_path.hpp"
#include "broker/session/front/report_gaps.hpp"

namespace naru::broker {

using mqtt::PacketType;
using mqtt::Qos;
using mqtt::ReasonCode;
using storage::MessageRef;
using storage::MessageView;

namespace {

constexpr BytesView service_has_failed = "the authorization service has failed";
constexpr BytesView alias_unset = "empty topic with an unknown topic alias";

[[gnu::cold]] Bytes alias_fault(ReasonCode reason, const ShardSettings& settings) {
  if (reason == ReasonCode::protocol_error) return Bytes{alias_unset};
  return "the topic alias exceeds max_topic_alias " + std::to_string(settings.topic_aliases_in);
}

// Each publish counts once. A QoS 2 publish is in `open_qos2` from when it is accepted, and in
// `acks` too while its PUBREC waits for earlier acknowledgements.
bool has_reached_receive_maximum(const InboundState& state, std::size_t limit) {
  if (state.acks.size() + state.open_qos2 < limit) return false;
  return state.acks.size() >= limit ||
         state.acks.ending() + state.storing.size() + state.open_qos2 >= limit;
}

// The message would overtake one that could not be stored. Replies and requests do not wait for it:
// they go to the device's lane, which has more space than the streams.
bool is_left_for_resending(const Connection& c, const TopicClass& topic) {
  return c.reading.is_held && topic.kind != TopicKind::command_reply &&
         topic.kind != TopicKind::device_request;
}

}  // namespace

// ---- PUBLISH -----------------------------------------------------------------------------------

bool Inbound::on_publish(Connection& c, const mqtt::Frame& frame) {
  mqtt::Publish p;
  if (!decode(c, frame, p)) return true;
  // From here on a delayed publish has its real topic.
  std::uint32_t delay_s = 0;
  const bool has_bad_delay = is_delayed(p.topic) && !take_delay(p.topic, delay_s);
  if (c.peer.mount_point != nullptr && !mount_topic(*c.peer.mount_point, p.topic, mounted_topic_)) {
    disconnector_.on_protocol_error(c, ReasonCode::topic_name_invalid, PacketType::publish,
                                    mounted_topic_too_long);
    return true;
  }
  classify(c, p.topic);
  if (topic_.kind == TopicKind::command_request)
    return command_requests_.on_publish(c, p, delay_s != 0, *this);
  if (topic_.kind == TopicKind::gateway_request && delay_s == 0) {
    if (!gateways_.has_answer(c, p.topic) || read_gate_.defers_publish(c, p.topic, p.qos, true))
      return false;
    if (const ReasonCode code = gateways_.on_request(c, p); code == ReasonCode::server_busy) {
      disconnector_.disconnect(c, code, service_has_failed);
    } else {
      discard(c, p, code);
    }
    return true;
  }
  if (!has_bad_delay && !authorizer_.has_answer(c, Denial::Kind::publish, p.topic)) return false;
  const bool is_stored = p.retain || delay_s != 0 || topic_.is_always_stored();
  if (read_gate_.defers_publish(c, p.topic, p.qos, is_stored)) return false;
  ++context_.counters.publishes_in;
  context_.counters.payload_bytes_in += p.payload.size();
  if (permit(c, p, has_bad_delay)) {
    accept(c, p, delay_s);
  } else {
    note_gap(context_, c);
  }
  return true;
}

[[gnu::always_inline]] inline void Inbound::classify(const Connection& c, BytesView topic) {
  topic_ = classify_topic(context_.settings, topic, c.client_id, c.peer.own_bridge);
  if (topic_.kind == TopicKind::forbidden && !topic_.owner.empty())
    topic_ = classify_for_owner(context_.settings, c, topic, topic_);
  if (context_.settings.fleet.result_topics && topic_.kind == TopicKind::ordinary)
    topic_ = classify_result(context_.settings, c, topic);
}

bool Inbound::decode(Connection& c, const mqtt::Frame& frame, mqtt::Publish& p) {
  const mqtt::DecodeError error = mqtt::decode_publish(frame, c.version, p);
  if (error != mqtt::DecodeError::none) {
    disconnector_.on_decode_error(c, frame, error);
    return false;
  }
  if (p.topic_alias != 0) {
    const ReasonCode reason = c.aliases.resolve(p.topic_alias, p.topic);
    if (reason != ReasonCode::success) {
      disconnector_.on_protocol_error(c, reason, PacketType::publish,
                                      alias_fault(reason, context_.settings));
      return false;
    }
  }
  if (!p.properties_clean && !p.subscription_ids.empty()) {
    disconnector_.on_protocol_error(c, ReasonCode::protocol_error, PacketType::publish,
                                    "clients must not publish a Subscription Identifier");
    return false;
  }
  if (const auto unsupported = find_not_offered(context_.settings, c.peer, p.qos, p.retain)) {
    context_.report_denial(c, Denial::Kind::publish, p.topic, unsupported->why);
    disconnector_.disconnect(c, unsupported->reason, unsupported->why);
    return false;
  }
  return true;
}

bool Inbound::permit(Connection& c, const mqtt::Publish& p, bool has_bad_delay) {
  constexpr auto action = Denial::Kind::publish;
  const ShardSettings& settings = context_.settings;
  if (p.qos != Qos::at_most_once && c.is_v5() &&
      has_reached_receive_maximum(c.inbound, settings.receive_maximum)) {
    disconnector_.on_protocol_error(c, ReasonCode::receive_maximum_exceeded, PacketType::publish,
                                    "more QoS 1 and 2 publishes in flight than Receive Maximum");
  } else if (is_too_large(settings, p.payload) || mqtt::is_drop_notice(p.properties, p.payload)) {
    // A client that was disconnected for this would only send the message again.
    reject_lost(c, p, has_bad_delay);
  } else if (has_bad_delay) {
    context_.report_denial(c, action, p.topic, no_delayed_topic);
    discard(c, p, ReasonCode::topic_name_invalid, AckText::delayed_topic);
  } else if (topic_.kind == TopicKind::provisioning && take_provisioning_request(context_, c, p)) {
    discard(c, p, ReasonCode::success);
  } else if (!authorizer_.acls_allow(c, action, p.topic)) {
    discard(c, p, ReasonCode::not_authorized);
  } else if (!authorizer_.service_allows(c, action, p.topic)) {
    // A failure of the service is temporary. The client resends what has no acknowledgement.
    if (!Authorizer::has_failed(c, Access::write, p.topic) || p.qos == Qos::at_most_once) {
      discard(c, p, ReasonCode::not_authorized);
    } else {
      disconnector_.disconnect(c, ReasonCode::server_busy, service_has_failed);
    }
  } else if (c.handshake.is_bridge &&
             mqtt::has_passed(p.properties,
                              mqtt::node_text(settings.loop_id()))) {  // A bridge loop.
    ++context_.counters.repeated;
    discard(c, p, ReasonCode::success);
  } else {
    return true;
  }
  return false;
}

// A guard must not rely on the values that the message would have replaced. The client forgets the
// message at its acknowledgement, so that waits for the commit.
void Inbound::reject_lost(Connection& c, const mqtt::Publish& p, bool has_bad_delay) {
  constexpr auto action = Denial::Kind::publish;
  const ReasonCode reason =
      c.is_v5() ? ReasonCode::implementation_specific_error : ReasonCode::success;
  const AckText text = p.payload.empty() ? AckText::dropped : AckText::too_large;
  context_.report_denial(
      c, action, p.topic,
      p.payload.empty() ? Bytes{dropped_by_sender} : payload_too_large(context_.settings));
  if (has_bad_delay || topic_.is_reserved || !authorizer_.acls_allow(c, action, p.topic) ||
      !authorizer_.service_allows(c, action, p.topic))
    return discard(c, p, reason, text);
  MessageView view;
  view.qos = static_cast<std::uint8_t>(p.qos);
  view.origin = publisher_.next_origin();
  view.stamp.received_at = context_.wall;
  view.sender = c.client_id;
  view.user = c.identity;
  view.topic = p.topic;
  view.payload = p.payload;
  const Waiter waiter{Waiter::Kind::connection, c.id, c.inbound.acks.next_place()};
  if (!publisher_.report_discarded(view, topic_, route_of(c, context_.settings.place()), waiter))
    return discard(c, p, reason, text);
  const auto type = p.qos == Qos::at_least_once ? PacketType::puback : PacketType::pubrec;
  c.inbound.acks.push({p.packet_id, type, reason, false, text});
}

void Inbound::accept(Connection& c, const mqtt::Publish& p, std::uint32_t delay_s) {
  const bool is_reply = topic_.kind == TopicKind::command_reply;
  // A lane that publishes a stored message does not know for which devices its client may act. So
  // such a message is neither delayed nor stored until PUBREL.
  const bool is_for_other = !topic_.owner.empty() && topic_.owner != c.client_id;
  // The reply to a command cannot be delayed: the ledger records it when it arrives.
  if (delay_s != 0 ? topic_.is_reserved || is_for_other : topic_.is_reserved && !is_reply) {
    constexpr BytesView bridged_command =
        "the topic is reserved for this broker's commands; to accept the remote broker's messages "
        "on it, set 'commands false' on this broker and restart";
    // Every other reserved topic begins with '$'.
    const bool is_bridged_command = c.peer.own_bridge && delay_s == 0 && !p.topic.starts_with('$');
    context_.report_denial(c, Denial::Kind::publish, p.topic,
                           is_bridged_command ? bridged_command : brokers_own);
    return discard(c, p, ReasonCode::not_authorized, AckText::reserved_topic);
  }
  if (topic_.kind != TopicKind::ordinary && !c.is_v5() && is_answer_to_command(topic_, p.topic)) {
    using enum hop::ReplyPath::Event;
    report_reply_path(context_, c, p.qos == Qos::at_most_once ? qos0_reply : acknowledged_reply);
  }
  // A held client gets no PUBREC, so it would never release its reply.
  const bool is_never_released = c.reading.is_held && p.qos == Qos::exactly_once;
  const bool is_early_reply = is_reply && c.is_gateway_bridge() &&
                              mqtt::find_user_property(p.properties, mqtt::early_property);
  if (is_early_reply || (is_reply && is_never_released)) {
    if (auto reply = parse_command_reply(context_, c, topic_, p.topic, p.payload))
      context_.to_leader(cluster::lane_of(topic_.owner)).emplace_back(std::move(*reply));
    return discard(c, p, ReasonCode::success);
  }
  const bool awaits_release = p.qos == Qos::exactly_once && !(is_for_other && c.is_persistent());
  handed_commands_.on_publish(p.topic, p.payload);
  MessageView view;
  view.origin = publisher_.next_origin();
  view.stamp = {c.epoch, ++c.inbound.publishes, context_.wall};
  if (p.expiry) view.expires_at = context_.store_now + std::uint64_t{*p.expiry} * 1000;
  view.qos = static_cast<std::uint8_t>(p.qos);
  view.retain = p.retain;
  view.passage = p.dup ? storage::Passage::resent : storage::Passage::live;
  view.sender = c.client_id;
  view.user = c.identity;
  view.topic = p.topic;
  view.properties = forwarded_properties(p.properties, p.properties_clean, properties_);
  if (!view.properties.empty() || c.gateway) gateways_.stamp(c, view);
  view.payload = p.payload;
  if (p.qos != Qos::at_most_once && is_left_for_resending(c, topic_)) {
    // A guard must not rely on the values that it would have replaced. Nobody waits for that.
    view.qos = 0;
    if (delay_s == 0)
      publisher_.report_discarded(view, topic_, route_of(c, context_.settings.place()), {});
    return;
  }
  const StoreMillis due_at = delay_s == 0 ? 0 : context_.store_now + std::uint64_t{delay_s} * 1000;
  if (!awaits_release) return publish(c, p.packet_id, view, due_at);
  if (c.is_persistent()) return store_until_release(c, p.packet_id, view, due_at);
  keep_until_release(c, p.packet_id, view, due_at);
}

Publisher::Outcome Inbound::publish_reply(const Connection& c, const MessageView& view,
                                          storage::MessageRef kept, const Waiter& waiter) {
  auto reply = parse_command_reply(context_, c, topic_, view.topic, view.payload);
  return publisher_.publish(view, topic_, std::move(kept), route_of(c, context_.settings.place()),
                            Publisher::Attempt::only, waiter, *this, reply ? &*reply : nullptr);
}

[[gnu::always_inline]] inline Publisher::Outcome Inbound::publish_now(const Connection& c,
                                                                      const MessageView& view,
                                                                      storage::MessageRef kept,
                                                                      const Waiter& waiter) {
  if (topic_.kind == TopicKind::command_reply)
    return publish_reply(c, view, std::move(kept), waiter);
  return publisher_.publish(view, topic_, std::move(kept), route_of(c, context_.settings.place()),
                            Publisher::Attempt::only, waiter, *this);
}

void Inbound::publish(Connection& c, mqtt::PacketId id, const MessageView& view,
                      StoreMillis due_at) {
  const bool is_acknowledged = view.qos != 0;
  Waiter waiter;
  if (is_acknowledged) waiter = {Waiter::Kind::connection, c.id, c.inbound.acks.next_place()};
  Publisher::Outcome outcome{true, true};
  if (due_at != 0) {
    publisher_.publish_later({c.lane, 0, 0, 0, due_at, storage::Message::make(view), {}}, waiter);
  } else {
    outcome = publish_now(c, view, nullptr, waiter);
  }
  read_gate_.charge_growth(c, outcome.cost.grown_bytes);
  if (!is_acknowledged) return;
  const ReasonCode reason =
      outcome.matched || !c.is_v5() ? ReasonCode::success : ReasonCode::no_matching_subscribers;
  const PacketType type = view.qos == 1 ? PacketType::puback : PacketType::pubrec;
  if (outcome.waits) {
    c.inbound.acks.push({id, type, reason, false});
    if (!c.reading.is_held) read_gate_.charge_pending(c, outcome.cost.steps);
  } else {
    acknowledge(c, id, type, reason);
  }
}

void Inbound::on_published(const Waiter& waiter, bool failed) {
  Connection* const c = context_.connections.find(waiter.owner);
  if (c == nullptr || c->is_closing()) return;
  const bool is_pubcomp = waiter.kind == Waiter::Kind::completion;
  // Neither MQTT 3 nor PUBCOMP can report a failure. The client retries when it has reconnected.
  if (failed && (is_pubcomp || !c->is_v5())) return disconnector_.on_not_stored(*c);
  if (is_pubcomp) {
    const auto id = static_cast<mqtt::PacketId>(waiter.place);
    if (c->inbound.unanswered) return on(hop::Completed{c->id, id, true});
    if (c->inbound.open_qos2 > 0) --c->inbound.open_qos2;
    mqtt::encode_ack(c->output, c->version, PacketType::pubcomp, id, ReasonCode::success);
    return context_.send_control_packet(*c);
  }
  if (failed) c->reading.block(ReadBlock::draining_acks);
  c->inbound.acks.complete(waiter.place, failed ? ReasonCode::quota_exceeded : ReasonCode::success,
                           AckText::not_stored);
  send_ready_acks(*c);
}

// ---- QoS 2 -------------------------------------------------------------------------------------

void Inbound::keep_until_release(Connection& c, mqtt::PacketId id, const MessageView& view,
                                 StoreMillis due_at) {
  InboundState& state = c.inbound;
  if (state.unreleased.contains(id)) {
    ++context_.counters.repeated;
    return acknowledge(c, id, PacketType::pubrec, ReasonCode::success);
  }
  MessageRef message = storage::Message::make(view);
  const std::uint64_t bytes = state.unreleased_bytes + message->encoded().size();
  if (bytes > context_.settings.max_waiting) {
    constexpr auto kind = Denial::Kind::unreleased;
    context_.report_denial(c, kind, {}, why_of(kind, context_.settings));
    if (!c.is_v5()) return disconnector_.disconnect(c, reason_of(kind));
    return acknowledge(c, id, PacketType::pubrec, reason_of(kind), AckText::unreleased);
  }
  state.unreleased_bytes = bytes;
  state.unreleased[id] = {std::move(message), due_at};
  ++state.open_qos2;
  acknowledge(c, id, PacketType::pubrec, ReasonCode::success);
}

void Inbound::store_until_release(Connection& c, mqtt::PacketId id, const MessageView& view,
                                  StoreMillis due_at) {
  InboundState& state = c.inbound;
  const std::uint64_t position =
      state.acks.push({id, PacketType::pubrec, ReasonCode::success, false});
  if (state.storing.contains(id)) {  // Its PUBREC follows that of the first transmission.
    ++state.repeats;
    ++context_.counters.repeated;
    return;
  }
  state.storing[id] = position;
  const Carried message{storage::Message::make(view)};
  UnansweredRequests* const unanswered = context_.unanswered(c);
  const auto send = [&, &hops = context_.to_leader(c.lane)](auto request) {
    if (unanswered != nullptr) unanswered->add_publish(id, request);
    hops.emplace_back(std::move(request));
  };
  if (due_at != 0) return send(hop::PublishLater{c.lane, c.id, c.session, id, due_at, message, {}});
  // A command's state is a record of the same lane. The message follows it and is stored too, so
  // PUBREC means that both are on disk.
  auto reply = parse_command_reply(context_, c, topic_, view.topic, view.payload);
  // In a replicated cluster the session outlives its leader's memory.
  const bool is_durable = reply || context_.settings.cluster.is_replicated ||
                          publisher_.has_durable_target(view, topic_);
  if (reply) send(std::move(*reply));
  send(hop::Receive{c.lane, c.id, c.session, id, is_durable, message});
}

void Inbound::on(const hop::Received& received) {
  Connection* const c = context_.connections.find(received.connection);
  if (c == nullptr || c->is_closing() || c->is_suspended()) return;
  InboundState& state = c->inbound;
  const auto storing = state.storing.find(received.packet_id);
  if (storing == state.storing.end()) return;
  constexpr auto kind = Denial::Kind::unreleased;
  const bool is_over_quota = received.result == hop::ReceiveResult::unreleased;
  const bool is_taken = received.result == hop::ReceiveResult::taken;
  if (is_over_quota) context_.report_denial(*c, kind, {}, why_of(kind, context_.settings));
  if (!is_taken && !c->is_v5()) {
    if (is_over_quota) return disconnector_.disconnect(*c, reason_of(kind));
    return disconnector_.on_not_stored(*c);
  }
  const std::uint64_t position = storing->second;
  state.storing.erase(storing);
  if (state.unanswered) state.unanswered->finish_publish(received.packet_id);
  if (is_taken) ++state.open_qos2;
  const ReasonCode reason = is_taken ? ReasonCode::success : ReasonCode::quota_exceeded;
  const AckText text = is_over_quota ? AckText::unreleased : AckText::not_stored;
  state.acks.complete(position, reason, text);
  if (state.repeats != 0) {
    state.acks.complete_repeated(received.packet_id, reason, text, state.repeats);
  }
  send_ready_acks(*c);
}

bool Inbound::on_pubrel(Connection& c, mqtt::PacketId id) {
  if (command_requests_.on_pubrel(c, id)) return true;
  if (c.is_persistent()) {
    const hop::Release release{c.lane, c.id, c.session, id};
    if (auto* const unanswered = context_.unanswered(c)) unanswered->add_release(release);
    context_.to_leader(c.lane).emplace_back(release);
    return true;
  }
  InboundState& state = c.inbound;
  const auto found = state.unreleased.find(id);
  if (found == state.unreleased.end()) {
    write_ack(c, {id, PacketType::pubcomp, ReasonCode::packet_identifier_not_found},
              context_.settings);
    context_.send_control_packet(c);
    return true;
  }
  MessageView view = found->second.message->view();
  classify(c, view.topic);
  if (is_left_for_resending(c, topic_)) return true;
  const bool is_stored = view.retain || found->second.due_at != 0 || topic_.is_always_stored();
  if (read_gate_.defers_publish(c, view.topic, Qos::exactly_once, is_stored)) return false;
  const auto [message, due_at] = std::move(found->second);
  state.unreleased.erase(found);
  state.unreleased_bytes -= message->encoded().size();
  const Waiter waiter{Waiter::Kind::completion, c.id, id};
  if (due_at != 0) {
    publisher_.publish_later({c.lane, 0, 0, 0, due_at, message, {}}, waiter);
    return true;
  }
  view.user = c.identity;
  const auto outcome = publish_now(c, view, message, waiter);
  read_gate_.charge_growth(c, outcome.cost.grown_bytes);
  if (!outcome.waits) on_published(waiter, false);
  return true;
}

void Inbound::on(const hop::Completed& completed) {
  Connection* const c = context_.connections.find(completed.connection);
  if (c == nullptr || c->is_suspended()) return;
  InboundState& state = c->inbound;
  using Release = UnansweredRequests::Release;
  const Release release =
      state.unanswered ? state.unanswered->finish_release(completed.packet_id) : Release::sent_once;
  if (release == Release::none) return;
  const bool is_known = completed.known || release == Release::resent;
  if (is_known && state.open_qos2 > 0) --state.open_qos2;
  write_ack(*c,
            {completed.packet_id, PacketType::pubcomp,
             is_known ? ReasonCode::success : ReasonCode::packet_identifier_not_found},
            context_.settings);
  context_.send_control_packet(*c);
}

// ---- acknowledgements --------------------------------------------------------------------------

void Inbound::discard(Connection& c, const mqtt::Publish& p, ReasonCode reason, AckText text) {
  if (p.qos == Qos::at_most_once) return;
  const auto type = p.qos == Qos::at_least_once ? PacketType::puback : PacketType::pubrec;
  // MQTT 3 has no reason codes, and allows a positive acknowledgement of a discarded message. Its
  // PUBREL finds nothing and is answered all the same.
  acknowledge(c, p.packet_id, type, c.is_v5() ? reason : ReasonCode::success, text);
}

void Inbound::acknowledge(Connection& c, mqtt::PacketId id, PacketType type, ReasonCode reason,
                          AckText text) {
  const AckRing::Entry ack{id, type, reason, true, text};
  if (!c.inbound.acks.empty()) {
    c.inbound.acks.push(ack);
    return;
  }
  write_ack(c, ack, context_.settings);
  context_.send_control_packet(c);
}

void Inbound::send_ready_acks(Connection& c) {
  c.inbound.acks.release_ready([&](const AckRing::Entry& entry) {
    write_ack(c, entry, context_.settings);
    ++context_.counters.control_packets_out;
  });
  if (c.inbound.acks.empty()) {
    c.inbound.rule_steps = 0;
    c.reading.unblock(ReadBlock::draining_acks);
  }
  context_.mark_dirty(c);
}

}  // namespace naru::broker
