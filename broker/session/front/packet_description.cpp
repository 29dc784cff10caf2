// broker/session/front/packet_description.cpp
#include "broker/session/front/packet_description.hpp"

#include <algorithm>
#include <array>
#include <cctype>

#include "broker/session/context/trace_fields.hpp"

namespace naru::broker {
namespace {

// Returns true if a payload on this topic can hold a private key or an ownership token. A bridge
// or a mount point can put a prefix before such a topic, and the device CA can be another broker's.
bool can_carry_keys(BytesView topic) {
  constexpr std::array<BytesView, 3> parts{"$provision/", "$aws/certificates/",
                                           "$aws/provisioning-templates/"};
  return std::ranges::any_of(parts, [&](BytesView each) { return topic.find(each) != topic.npos; });
}

// Returns a JSON list of the first items, each as `describe` writes it.
template <class Range, class Describe>
Bytes describe_first(const Range& items, Describe describe) {
  constexpr std::size_t listed_max = 16;
  Bytes list = "[";
  std::size_t count = 0;
  for (const auto& item : items) {
    if (count == listed_max) break;
    list.append(count++ == 0 ? "" : ",").append(describe(item));
  }
  return list + "]";
}

class PacketDescriber {
 public:
  PacketDescriber(const Connection& c, const mqtt::Frame& frame, TraceLine::Direction direction)
      : c_(c), frame_(frame), type_(mqtt::type_of(frame)) {
    line_.direction = direction;
  }

  TraceLine finish() && {
    for (const char each : mqtt::name(type_)) line_.type += static_cast<char>(std::toupper(each));
    if (const mqtt::DecodeError error = decode(); error != mqtt::DecodeError::none)
      fields_.number("packet_bytes", frame_.size).text("malformed", mqtt::text_of(error));
    line_.fields = fields_.finish();
    return std::move(line_);
  }

 private:
  mqtt::DecodeError decode() {
    using enum mqtt::PacketType;
    switch (type_) {
      case connect: {
        mqtt::Connect packet;
        const mqtt::DecodeError error = mqtt::decode_connect(frame_, packet);
        if (error == mqtt::DecodeError::none) add(packet);
        return error;
      }
      case connack: return decode_with(mqtt::decode_connack);
      case publish: return decode_with(mqtt::decode_publish);
      case puback:
      case pubrec:
      case pubrel:
      case pubcomp: return decode_with(mqtt::decode_ack);
      case subscribe: return decode_with(mqtt::decode_subscribe);
      case suback: return decode_with(mqtt::decode_suback);
      case unsubscribe: return decode_with(mqtt::decode_unsubscribe);
      case unsuback: return decode_with(mqtt::decode_unsuback);
      case disconnect: return decode_with(mqtt::decode_disconnect);
      case auth: return decode_with(mqtt::decode_auth);
      default: return mqtt::DecodeError::none;  // PINGREQ and PINGRESP have no fields.
    }
  }

  template <class Packet>
  mqtt::DecodeError decode_with(mqtt::DecodeError (*decoder)(const mqtt::Frame&, mqtt::Version,
                                                             Packet&)) {
    Packet packet;
    const mqtt::DecodeError error = decoder(frame_, c_.version, packet);
    if (error == mqtt::DecodeError::none) add(packet);
    return error;
  }

  void add(const mqtt::Connect& p) {
    fields_.text("client_id", p.client_id)
        .text("protocol", mqtt::name(p.version))
        .json("clean_start", p.clean_start ? "true" : "false")
        .number("keep_alive_s", p.keep_alive)
        .nonzero("session_expiry_s", p.session_expiry_interval)
        .nonzero("maximum_packet_size", p.maximum_packet_size)
        .user(p.username.value_or(BytesView{}))
        .flag("has_password", p.password.has_value())
        .text("authentication_method", p.authentication_method.value_or(BytesView{}))
        .nonzero("user_properties", p.user_properties.size());
    if (!p.will) return;
    fields_.json("will", TraceFields{}
                             .text("topic", p.will->topic)
                             .number("qos", static_cast<unsigned>(p.will->qos))
                             .json("retain", p.will->retain ? "true" : "false")
                             .number("payload_bytes", p.will->payload.size())
                             .number("delay_s", p.will->delay_interval)
                             .finish());
  }

  void add(const mqtt::Connack& p) {
    if (!c_.is_v5()) {  // MQTT 3 has other numbers.
      fields_.text("reason", "0x0" + std::to_string(mqtt::connack_code_v3(p.reason)) + " (" +
                                 Bytes{mqtt::name(p.reason)} + ")");
    }
    add_reason(p.reason, p.reason_string);
    fields_.flag("session_present", p.session_present);
    if (p.server_keep_alive) fields_.number("keep_alive_s", *p.server_keep_alive);
    if (p.session_expiry_interval) fields_.number("session_expiry_s", *p.session_expiry_interval);
  }

  void add(const mqtt::Publish& p) {
    BytesView topic = p.topic;
    if (topic.empty()) {
      const bool is_in = line_.direction == TraceLine::Direction::in;
      topic = is_in ? c_.aliases.find_received(p.topic_alias) : c_.aliases.find_sent(p.topic_alias);
    }
    fields_.nonzero("packet_id", p.packet_id)
        .number("qos", static_cast<unsigned>(p.qos))
        .flag("retain", p.retain)
        .flag("dup", p.dup)
        .text("topic", topic)
        .nonzero("topic_alias", p.topic_alias)
        .nonzero("user_properties", mqtt::UserProperties{p.properties}.size());
    if (p.expiry) fields_.number("expiry_s", *p.expiry);
    const bool is_hidden =
        topic.empty() || can_carry_keys(topic) || c_.access.is_claim() || holds_token(p.payload);
    fields_.number("payload_bytes", p.payload.size()).flag("payload_hidden", is_hidden);
    // With one byte more, ClientTraces sees that it cuts the payload.
    if (!is_hidden) line_.payload = p.payload.substr(0, TraceSpec::payload_bytes_max + 1);
  }

  void add(const mqtt::Ack& p) {
    fields_.number("packet_id", p.packet_id);
    add_reason(p.reason, p.reason_string);
  }

  void add(const mqtt::Subscribe& p) {
    const auto describe = [](const mqtt::SubscribeEntry& entry) {
      return TraceFields{}
          .text("filter", entry.filter)
          .number("qos", static_cast<unsigned>(entry.qos))
          .flag("no_local", entry.no_local)
          .flag("retain_as_published", entry.retain_as_published)
          .nonzero("retain_handling", entry.retain_handling)
          .finish();
    };
    fields_.number("packet_id", p.packet_id)
        .nonzero("subscription_id", p.subscription_id)
        .number("count", p.entries.size())
        .json("filters", describe_first(p.entries, describe));
  }

  void add(const mqtt::Unsubscribe& p) {
    const auto describe = [](BytesView each) {
      return TraceFields{}.text("filter", each).finish();
    };
    fields_.number("packet_id", p.packet_id)
        .number("count", p.filters.size())
        .json("filters", describe_first(p.filters, describe));
  }

  void add(const mqtt::Suback& p) { add_codes(p.packet_id, p.codes, p.reason_string); }
  void add(const mqtt::Unsuback& p) { add_codes(p.packet_id, p.codes, p.reason_string); }

  void add(const mqtt::Disconnect& p) {
    add_reason(p.reason, p.reason_string);
    if (p.session_expiry_interval) fields_.number("session_expiry_s", *p.session_expiry_interval);
  }

  void add(const mqtt::Auth& p) {
    add_reason(p.reason, {});
    fields_.text("authentication_method", p.method.value_or(BytesView{}));
  }

  void add_reason(mqtt::ReasonCode code, BytesView text) {
    if (c_.is_v5())
      fields_.text("reason", describe_reason(code, type_)).text("reason_string", text);
  }

  void add_codes(mqtt::PacketId id, const mqtt::ReasonCodes& codes, BytesView text) {
    const auto describe = [this](mqtt::ReasonCode code) {
      return '"' + describe_reason(code, type_) + '"';
    };
    fields_.number("packet_id", id);
    if (!codes.empty()) fields_.json("reasons", describe_first(codes, describe));
    fields_.text("reason_string", text);
  }

  const Connection& c_;
  const mqtt::Frame& frame_;
  const mqtt::PacketType type_;
  TraceFields fields_;
  TraceLine line_;
};

}  // namespace

TraceLine describe_packet(const Connection& c, const mqtt::Frame& frame,
                          TraceLine::Direction direction) {
  return PacketDescriber{c, frame, direction}.finish();
}

}  // namespace naru::broker
