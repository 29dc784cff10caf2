#include "broker/bridge/relay.hpp"

#include <algorithm>
#include <charconv>

#include "broker/mqtt/age_claim.hpp"
#include "broker/mqtt/bridge_marks.hpp"
#include "broker/mqtt/bridge_path.hpp"
#include "broker/mqtt/bridge_receipt.hpp"
#include "broker/mqtt/encoder.hpp"
#include "broker/mqtt/gateway_protocol.hpp"
#include "broker/mqtt/topics.hpp"
#include "storage/base/check.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {

using mqtt::PacketType;
using mqtt::Qos;
using mqtt::ReasonCode;
using mqtt::Version;

namespace {

constexpr std::size_t output_most = 1024 * 1024;
constexpr std::size_t parked_most = 1024 * 1024;
constexpr std::size_t packet_ids = 65'535;

BytesView name_of(Side side) { return side == Side::local ? "this broker" : "the remote broker"; }

Bytes too_large_for(Side side) {
  return Bytes{"it is larger than "}.append(name_of(side)).append(" accepts");
}

// The broker cannot take the message now; it has to come again.
bool is_passing(ReasonCode reason) {
  switch (reason) {
    case ReasonCode::quota_exceeded:
    case ReasonCode::server_busy:
    case ReasonCode::server_unavailable:
    case ReasonCode::server_shutting_down:
    case ReasonCode::packet_identifier_in_use:
    case ReasonCode::receive_maximum_exceeded:
    case ReasonCode::message_rate_too_high: return true;
    default: return false;
  }
}

}  // namespace

void Relay::begin(Side side, Version version, const mqtt::Connack& connack) {
  Leg& it = leg(side);
  it.version = version;
  it.qos_max = connack.maximum_qos;
  it.retain_available = connack.retain_available;
  it.session_present = connack.session_present;
  if (side == Side::remote) {
    remote_takes_ids_ = version == Version::v5 && connack.subscription_identifier_available;
    commands_.on_connack(connack);
    const BytesView text =
        find_user_property(connack.user_properties, mqtt::time_property).value_or("");
    constexpr WallMillis time_max = 1'000'000'000'000'000;
    WallMillis time = 0;
    std::from_chars(text.begin(), text.end(), time);
    if (time != 0 && time < time_max && settings_.on_remote_time)
      settings_.on_remote_time(connected_at_, time);
  }
  it.packet_size_max = connack.maximum_packet_size;
  if (side == Side::remote && settings_.packet_size_max != 0) {
    const std::uint32_t own = settings_.packet_size_max;
    it.packet_size_max = it.packet_size_max == 0 ? own : std::min(it.packet_size_max, own);
  }
  it.window = connack.receive_maximum;
  it.node =
      side == Side::local ? settings_.node : Bytes{mqtt::bridge_node(connack.user_properties)};
  it.is_granted = find_user_property(connack.user_properties, mqtt::id_property).has_value();
  it.aliases = it.is_granted ? TopicAliases{0, connack.topic_alias_maximum} : TopicAliases{};
  it.open.clear();
  it.lowered.clear();
  it.settling.clear();
  if (!connack.session_present) it.answered.clear();
}

void Relay::end(Side side) {
  if (side == Side::remote && settings_.planted == PlantedBridgeFault::ack_unanswered) {
    for (const auto& [id, sent] : sent_) acknowledge(Side::local, PacketType::puback, id);
  }
  Leg& it = leg(side);
  it.output.clear();
  it.parked.clear();
  it.parked_topics.clear();
  it.parked_bytes = 0;
  sent_.clear();
  pace_ = {};
  undeliverable_.clear();
}

// A broker that has forgotten its session will send new messages under old ids: what the other
// side still holds under them is released, or it would take the new ones for the old.
void Relay::begin_relaying(Instant now, bool has_old_filters) {
  // The packet ids of an earlier connection would acknowledge other messages now.
  NARU_INVARIANT(sent_.empty() && undeliverable_.empty());
  repeats_retained_ =
      has_old_filters && session_present(Side::local) && session_present(Side::remote);
  commands_.begin(connected_at_, now);
  for (const Side side : {Side::local, Side::remote}) {
    Leg& it = leg(side);
    NARU_INVARIANT(it.parked.empty() && it.open.empty());
    if (it.session_present) continue;
    for (const mqtt::PacketId id : it.owed) {
      it.settling.insert(id);
      acknowledge(other(side), PacketType::pubrel, id);
    }
    it.owed.clear();
  }
}

bool Relay::has_room(Side from) const {
  const Leg& to = legs_[place(other(from))];
  const Leg& it = legs_[place(from)];
  if (to.output.size() > output_most || it.output.size() > output_most) return false;
  // What ends a publish may come behind many that wait for its end: it has to be read.
  const bool may_acknowledge = !it.owed.empty() || !to.open.empty() || !to.settling.empty();
  return it.parked_bytes <= parked_most || may_acknowledge;
}

bool Relay::is_window_full(Side from) const {
  const Leg& it = legs_[place(from)];
  if (from == Side::local && commands_.is_active() && pace_.is_full()) return true;
  return it.open.size() + it.settling.size() >= legs_[place(other(from))].window;
}

void Relay::acknowledge(Side side, PacketType type, mqtt::PacketId id) {
  Leg& to = leg(side);
  mqtt::encode_ack(to.output, to.version, type, id, ReasonCode::success);
}

// ---- publishes ---------------------------------------------------------------------------------

Bytes Relay::on_publish(Side from, const mqtt::Frame& frame, Instant now) {
  now_ = now;
  mqtt::Publish publish;
  const Leg& it = leg(from);
  if (mqtt::decode_publish(frame, it.version, publish) != mqtt::DecodeError::none ||
      publish.topic.empty()) {
    return Bytes{name_of(from)} + " sent a malformed PUBLISH";
  }
  if (from == Side::remote && commands_.take(publish, now_)) {
    if (publish.packet_id != 0)
      mqtt::encode_ack(output(from), it.version, PacketType::puback, publish.packet_id,
                       mqtt::not_handed_over);
    return {};
  }
  if (must_park(from, publish)) return park(from, frame, publish.topic);
  forward(from, publish, frame);
  return {};
}

void Relay::forward(Side from, const mqtt::Publish& publish, const mqtt::Frame& frame) {
  if (mqtt::has_passed(publish.properties, leg(other(from)).node)) {
    ++counters_.repeated;
    return answer(from, publish);
  }
  if (from == Side::remote && filters_.is_extra_copy(publish)) return answer(from, publish);
  const auto topic = map_topic(settings_.topics, from, publish.topic);
  if (!topic) {
    drop(from, publish, "no topic line matches it");
  } else if (!mqtt::valid_topic(*topic) || topic->size() > mqtt::string_size_limit) {
    drop(from, publish, "the remapped topic is not valid");
  } else if (from == Side::local && mqtt::is_drop_notice(publish.properties, publish.payload)) {
    if (!send_drop_notice(publish, *topic, frame)) answer(from, publish);
  } else if (const auto properties = carry(from, publish, *topic); !properties) {
    if (from == Side::remote || !send_drop_notice(publish, *topic, frame))
      drop(from, publish, too_large_for(other(from)));
  } else if (from == Side::local) {
    commands_.on_sent(*topic, publish.payload);
    if (leg(from).open.contains(publish.packet_id))
      keep_until_answered(publish.packet_id, frame,
                          mqtt::claims_age(*properties) && has_queued(publish));
  }
}

// A report that was old when this broker got it is no sign of a backlog here.
bool Relay::has_queued(const mqtt::Publish& publish) const {
  constexpr std::uint64_t commit_ms = 250;
  const auto receipt = mqtt::BridgeReceipt::find(publish.properties);
  return receipt.received_at == 0 || receipt.is_of_earlier_run ||
         settings_.age_of(receipt).least_ms > commit_ms;
}

// The guards of a remote Naru must not rely on the values that a report would have replaced. So it
// gets a notice, whose rejection makes the message a dead letter.
bool Relay::send_drop_notice(const mqtt::Publish& publish, const Bytes& topic,
                             const mqtt::Frame& frame) {
  Bytes mark;
  mqtt::append_user_property(mark, mqtt::dropped_property, "1");
  const mqtt::Publish notice{
      .qos = leg(Side::remote).qos_max == Qos::at_most_once ? Qos::at_most_once : publish.qos,
      .packet_id = publish.packet_id,
      .properties = mark};
  if (!leg(Side::remote).is_granted || !carry(Side::local, notice, topic)) return false;
  --counters_.sent;
  if (notice.qos == Qos::at_most_once) return false;
  keep_until_answered(publish.packet_id, frame, true);
  sent_[publish.packet_id].is_too_large = true;
  return true;
}

// A rejected publish becomes a dead letter. MQTT 3 cannot reject one.
void Relay::keep_until_answered(mqtt::PacketId id, const mqtt::Frame& frame, bool is_backlog) {
  if (version(Side::remote) != Version::v5 || sent_.contains(id)) return;
  sent_[id] = {frame.first_byte, frame.size, Bytes{frame.body}, now_, is_backlog};
  pace_.on_sent(frame.size);
  if (is_backlog) commands_.backlog().on_sent();
}

bool Relay::must_park(Side from, const mqtt::Publish& publish) const {
  if (publish.qos != Qos::at_most_once) return is_window_full(from);
  // No window limits QoS 0, so beyond these bounds it goes ahead.
  const Leg& it = legs_[place(from)];
  return it.parked_topics.contains(publish.topic) && it.parked_bytes < 4 * parked_most &&
         it.parked.size() < packet_ids / 2;
}

Bytes Relay::park(Side from, const mqtt::Frame& frame, BytesView topic) {
  Leg& it = leg(from);
  if (it.parked.size() == packet_ids) {
    return Bytes{name_of(from)} + " sent more publishes at a time than there are packet ids";
  }
  it.parked.push_back({frame.first_byte, frame.size, Bytes{frame.body}, now_});
  it.parked_bytes += frame.size;
  ++it.parked_topics[Bytes{topic}];
  note_parked();
  return {};
}

void Relay::note_parked() {
  const std::deque<Parked>& parked = leg(Side::local).parked;
  commands_.backlog().set_waiting_since(parked.empty() ? Instant::never() : parked.front().since);
}

void Relay::send_parked(Side from) {
  Leg& it = leg(from);
  while (!it.parked.empty()) {
    const mqtt::Frame frame = it.parked.front().frame();
    mqtt::Publish publish;
    const mqtt::DecodeError error = mqtt::decode_publish(frame, it.version, publish);
    NARU_CHECK(error == mqtt::DecodeError::none);  // on_publish() has decoded it.
    if (publish.qos != Qos::at_most_once && is_window_full(from)) break;
    forward(from, publish, frame);
    const auto topic = it.parked_topics.find(publish.topic);
    NARU_INVARIANT(topic != it.parked_topics.end() && frame.size <= it.parked_bytes);
    if (--topic->second == 0) it.parked_topics.erase(topic);
    it.parked_bytes -= frame.size;
    it.parked.pop_front();
  }
  NARU_INVARIANT(!it.parked.empty() || (it.parked_bytes == 0 && it.parked_topics.empty()));
  note_parked();
}

void Relay::add_timing(const mqtt::Publish& publish, bool is_granted, Bytes& properties) const {
  const auto receipt = mqtt::BridgeReceipt::find(publish.properties);
  mqtt::erase_user_property(properties, mqtt::BridgeReceipt::property);
  if (is_granted) {
    mqtt::erase_user_property(properties, mqtt::queued_property);
    mqtt::erase_user_property(properties, mqtt::after_property);
  }
  if (receipt.received_at == 0) return;
  const auto [age, latest_date, is_undated] = settings_.age_of(receipt);
  const WallMillis floor = is_granted && settings_.date_floor ? settings_.date_floor(receipt) : 0;
  if (latest_date != 0) mqtt::limit_date(properties, std::max(latest_date, floor));
  if (is_undated) mqtt::append_user_property(properties, mqtt::undated_property, "1");
  const bool precedes_gap = is_granted && Millis{age} > now_ - commands_.last_gap();
  if (age >= mqtt::live_age_ms || is_undated || receipt.is_of_earlier_run || receipt.is_indirect ||
      precedes_gap)
    mqtt::mark_not_live(properties);
  if (is_granted && publish.retain &&
      !mqtt::find_user_property(properties, mqtt::retained_id_property))
    mqtt::append_user_property(properties, mqtt::retained_id_property,
                               std::to_string(receipt.received_at));
  // After a failed attempt, the remote broker can retain a copy that its rules have not stored.
  if (!is_granted || (receipt.is_retained_copy && (!repeats_retained_ || publish.dup)))
    return mqtt::add_age(properties, age);
  if (receipt.is_retained_copy) mqtt::append_user_property(properties, mqtt::repeat_property, "1");
  const std::int64_t queued_at =
      (now_ - connected_at_) / Millis{1} - static_cast<std::int64_t>(age);
  mqtt::append_user_property(properties, mqtt::queued_property, std::to_string(queued_at));
  if (floor != 0)
    mqtt::append_user_property(properties, mqtt::after_property, std::to_string(floor));
}

// What passes on, and where it has been.
BytesView Relay::passing_properties(Side from, const mqtt::Publish& publish) {
  scratch_.clear();
  if (leg(other(from)).version != Version::v5) return {};
  mqtt::copy_properties_without(publish.properties, mqtt::hop_properties, scratch_);
  if (from == Side::local) add_timing(publish, leg(Side::remote).is_granted, scratch_);
  if (!leg(other(from)).is_granted) mqtt::append_passage(scratch_, leg(from).node);
  return scratch_;
}

std::optional<BytesView> Relay::carry(Side from, const mqtt::Publish& publish, const Bytes& topic) {
  Leg& it = leg(from);
  Leg& to = leg(other(from));
  mqtt::PublishHead head;
  head.qos = std::min(publish.qos, to.qos_max);
  head.dup = publish.dup && head.qos != Qos::at_most_once;
  const bool may_retain = from == Side::remote || settings_.outgoing_retain;
  head.retain = publish.retain && may_retain && to.retain_available;
  head.packet_id = head.qos == Qos::at_most_once ? mqtt::PacketId{0} : publish.packet_id;
  head.expiry = publish.expiry;
  const BytesView properties = passing_properties(from, publish);
  const std::size_t size = mqtt::publish_size(to.version, head, topic, properties, publish.payload);
  const std::size_t most = to.packet_size_max == 0 ? mqtt::packet_size_limit : to.packet_size_max;
  if (size > most) return std::nullopt;
  constexpr std::size_t alias_bytes_max = 5;
  // The topic of a reply is not used again.
  const bool takes_alias = size + alias_bytes_max <= most && !topic.ends_with("/reply");
  const TopicAliases::Choice choice =
      takes_alias ? to.aliases.choose(topic) : TopicAliases::Choice{};
  head.topic_alias = choice.alias;
  mqtt::encode_publish(to.output, to.version, head, choice.known ? BytesView{} : topic, properties,
                       publish.payload);
  to.aliases.sent(topic, choice);
  ++(from == Side::local ? counters_.sent : counters_.received);
  if (publish.qos == Qos::at_most_once) return properties;
  if (head.qos == Qos::at_most_once) {
    answer(from, publish);
    return properties;
  }
  it.open.insert(publish.packet_id);
  NARU_INVARIANT(it.open.size() + it.settling.size() <= to.window);  // MQTT-3.3.4-7
  if (head.qos != publish.qos) it.lowered.insert(publish.packet_id);
  return properties;
}

void Relay::drop(Side from, const mqtt::Publish& publish, BytesView why) {
  if (from == Side::local) commands_.report_gap(now_);
  if (mqtt::is_drop_notice(publish.properties, publish.payload)) return answer(from, publish);
  ++counters_.dropped;
  drop_ = "a message on topic " + Bytes{publish.topic} + " from " + Bytes{name_of(from)} + ": " +
          Bytes{why};
  if (from == Side::remote || publish.qos == Qos::at_most_once) return answer(from, publish);
  drop_ += "; it is a dead letter now";
  BridgeMessage message{Bytes{publish.topic}, {},          Bytes{publish.payload},
                        publish.expiry,       publish.qos, publish.retain};
  mqtt::copy_properties_without(publish.properties, mqtt::hop_properties, message.properties);
  Bytes sender{mqtt::BridgeReceipt::find(publish.properties).sender};
  add_timing(publish, false, message.properties);
  undeliverable_.push_back({publish.packet_id, std::move(message), std::move(sender), Bytes{why}});
}

void Relay::on_dead_letter(mqtt::PacketId id, Qos qos) {
  answer(Side::local, {.qos = qos, .packet_id = id});
}

// It goes no further: as if it had arrived.
void Relay::answer(Side from, const mqtt::Publish& publish) {
  if (publish.qos == Qos::at_least_once) {
    acknowledge(from, PacketType::puback, publish.packet_id);
  } else if (publish.qos == Qos::exactly_once) {
    leg(from).answered.insert(publish.packet_id);
    acknowledge(from, PacketType::pubrec, publish.packet_id);
  }
}

// ---- acknowledgements --------------------------------------------------------------------------

Bytes Relay::on_ack(Side from, const mqtt::Frame& frame, Instant now) {
  now_ = now;
  mqtt::Ack ack;
  if (mqtt::decode_ack(frame, leg(from).version, ack) != mqtt::DecodeError::none) {
    return Bytes{name_of(from)} + " sent a malformed acknowledgement";
  }
  const PacketType type = mqtt::type_of(frame);
  const mqtt::PacketId id = ack.packet_id;
  if (type == PacketType::pubrel) {
    on_pubrel(from, id);
    return {};
  }
  const auto sent = sent_.extract(from == Side::remote && type != PacketType::pubcomp ? id : 0);
  if (sent) pace_.on_acknowledged(sent.mapped().size, sent.mapped().since, now);
  if (sent && sent.mapped().is_backlog) commands_.backlog().on_answered(now);
  if (type != PacketType::pubcomp && mqtt::is_failure(ack.reason)) {
    Bytes fault = refused(from, type, ack, sent ? &sent.mapped() : nullptr);
    if (!fault.empty()) return fault;
  } else {
    on_taken(from, type, id);
  }
  send_parked(other(from));
  return {};
}

// That side has the message, or this part of it.
void Relay::on_taken(Side by, PacketType type, mqtt::PacketId id) {
  const Side to = other(by);
  Leg& origin = leg(to);  // Where the publish came from.
  if (type == PacketType::pubcomp && origin.settling.erase(id) != 0) return;
  if (type == PacketType::puback && origin.lowered.erase(id) != 0) {
    origin.answered.insert(id);
    origin.open.erase(id);
    return acknowledge(to, PacketType::pubrec, id);
  }
  if (type == PacketType::pubrec) {
    origin.owed.insert(id);
  } else {
    origin.open.erase(id);
    origin.owed.erase(id);
  }
  acknowledge(to, type, id);
}

void Relay::on_pubrel(Side from, mqtt::PacketId id) {
  const bool known_there = leg(other(from)).qos_max == Qos::exactly_once;
  if (leg(from).answered.erase(id) != 0 || !known_there) {
    return acknowledge(from, PacketType::pubcomp, id);
  }
  acknowledge(other(from), PacketType::pubrel, id);
}

// A message that is not wanted for good is dropped and counted; one that only comes at the wrong
// time comes again on the next connection.
Bytes Relay::refused(Side by, PacketType type, const mqtt::Ack& ack, const Parked* sent) {
  const Bytes reason{mqtt::name(ack.reason)};
  if (is_passing(ack.reason)) return Bytes{name_of(by)} + " is not accepting messages: " + reason;
  const Side to = other(by);
  Leg& origin = leg(to);
  const Bytes why = Bytes{name_of(by)} + " rejected it: " + reason;
  const bool lowered = origin.lowered.erase(ack.packet_id) != 0;
  origin.open.erase(ack.packet_id);
  mqtt::Publish publish;
  if (sent != nullptr &&
      mqtt::decode_publish(sent->frame(), origin.version, publish) == mqtt::DecodeError::none) {
    drop(to, publish, sent->is_too_large ? too_large_for(by) : why);
    return {};
  }
  ++counters_.dropped;
  drop_ = "a message: " + why;
  publish.packet_id = ack.packet_id;
  publish.qos = lowered || type == PacketType::pubrec ? Qos::exactly_once : Qos::at_least_once;
  if (origin.is_granted && publish.qos == Qos::at_least_once) {
    mqtt::encode_ack(origin.output, origin.version, type, ack.packet_id, mqtt::not_handed_over);
  } else {
    answer(to, publish);
  }
  return {};
}

}  // namespace naru::broker
