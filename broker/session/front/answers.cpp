#include "broker/session/front/answers.hpp"

#include "broker/mqtt/reason_text.hpp"
#include "broker/session/context/topic_class.hpp"
#include "broker/session/front/delayed_topic.hpp"
#include "broker/session/front/denials.hpp"

namespace naru::broker {

using mqtt::ReasonCode;

namespace {

// write(packet) appends it.
template <class Packet, class Write>
void write_fitting(Connection& c, Packet packet, Write&& write) {
  const std::size_t before = c.output.size();
  write(packet);
  if (c.packet_size_max == 0 || c.output.size() - before <= c.packet_size_max) return;
  if (packet.reason_string.empty()) return;
  c.output.resize(before);
  packet.reason_string = {};
  write(packet);
}

template <class Packet>
void write_fitting(Connection& c, const Packet& packet) {
  write_fitting(c, packet, [&](const Packet& each) { mqtt::encode(each, c.version, c.output); });
}

BytesView text_or(BytesView text, ReasonCode reason) {
  return text.empty() ? mqtt::text_of(reason) : text;
}

// Of the first that refuses; empty: none does, or nobody wants to hear it.
Bytes text_of_codes(const Connection& c, BytesView codes, const ShardSettings& settings) {
  if (!c.handshake.wants_reasons) return {};
  for (const char byte : codes) {
    const auto code = static_cast<ReasonCode>(byte);
    if (!mqtt::is_failure(code)) continue;
    switch (code) {
      case ReasonCode::topic_filter_invalid: return why_of(Denial::Kind::filter_levels, settings);
      case ReasonCode::quota_exceeded: return why_of(Denial::Kind::filters_full, settings);
      case ReasonCode::unspecified_error: return Bytes{not_stored};
      default: return Bytes{mqtt::text_of(code)};
    }
  }
  return {};
}

}  // namespace

void write_connack_refusal(Connection& c, ReasonCode reason, BytesView text) {
  mqtt::Connack packet;
  packet.reason = reason;
  packet.reason_string = text_or(text, reason);
  write_fitting(c, packet);
}

void write_disconnect(Connection& c, ReasonCode reason, BytesView text) {
  mqtt::Disconnect packet;
  packet.reason = reason;
  packet.reason_string = text_or(text, reason);
  write_fitting(c, packet);
}

void write_suback(Connection& c, mqtt::PacketId id, BytesView codes,
                  const ShardSettings& settings) {
  const Bytes text = text_of_codes(c, codes, settings);
  write_fitting(c, mqtt::Suback{id, mqtt::ReasonCodes{codes}, text});
}

void write_unsuback(Connection& c, mqtt::PacketId id, BytesView codes,
                    const ShardSettings& settings) {
  const Bytes text = text_of_codes(c, codes, settings);
  write_fitting(c, mqtt::Unsuback{id, mqtt::ReasonCodes{codes}, text});
}

Bytes refusal_text(const AckRing::Entry& ack, const ShardSettings& settings) {
  switch (ack.text) {
    case AckText::of_code: break;
    case AckText::delayed_topic: return Bytes{no_delayed_topic};
    case AckText::reserved_topic: return Bytes{brokers_own};
    case AckText::unreleased: return why_of(Denial::Kind::unreleased, settings);
    case AckText::not_stored: return Bytes{not_stored};
    case AckText::too_large: return payload_too_large(settings);
    case AckText::dropped: return Bytes{dropped_by_sender};
  }
  return Bytes{mqtt::text_of(ack.reason)};
}

void write_ack_refusal(Connection& c, const AckRing::Entry& ack, BytesView text) {
  const mqtt::Ack refusal{ack.packet_id, ack.reason, text_or(text, ack.reason)};
  write_fitting(c, refusal,
                [&](const mqtt::Ack& each) { mqtt::encode(each, ack.type, c.version, c.output); });
}

Bytes fault_text(ReasonCode reason, mqtt::PacketType in, BytesView what) {
  return Bytes{mqtt::name(reason)}.append(" in ").append(mqtt::name(in)).append(": ").append(what);
}

}  // namespace naru::broker
