// broker/net/socket/https_publisher.cpp
#include "broker/net/socket/https_publisher.hpp"

#include <optional>
#include <utility>

#include "broker/mqtt/encoder.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/net/socket/request_parser.hpp"
#include "broker/text/parse_number.hpp"
#include "broker/text/percent.hpp"
#include "broker/text/take_prefix.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

namespace http = boost::beast::http;

constexpr std::uint32_t https_header_bytes_max = 8 << 10;
constexpr std::uint64_t https_body_bytes_max = 128 << 10;
// MQTT 5 with Clean Start, a Keep Alive of 60 s, no properties and an empty client id.
constexpr BytesView https_connect{"\x10\x0d\0\4MQTT\5\2\0\x3c\0\0\0", 15};

// REQUIRES: the message needs no escaping in JSON.
Bytes https_response(int status, BytesView message, bool is_last) {
  const Bytes body = R"({"message":")" + Bytes{message} + "\"}";
  Bytes text = "HTTP/1.1 " + std::to_string(status) + ' ';
  text.append(http::obsolete_reason(static_cast<http::status>(status)));
  text += "\r\nContent-Type: application/json\r\nContent-Length: " + std::to_string(body.size());
  return text + (is_last ? "\r\nConnection: close" : "") + "\r\n\r\n" + body;
}

std::pair<int, BytesView> outcome_of_reason(mqtt::ReasonCode reason) {
  using enum mqtt::ReasonCode;
  if (reason < unspecified_error) return {200, "OK"};
  switch (reason) {
    case not_authorized:
    case banned:
    case bad_user_name_or_password: return {403, mqtt::name(reason)};
    case implementation_specific_error:
    case packet_too_large: return {413, "the payload is too large"};
    case message_rate_too_high:
    case receive_maximum_exceeded: return {429, mqtt::name(reason)};
    case quota_exceeded:
    case server_busy:
    case server_shutting_down:
    case server_unavailable: return {503, mqtt::name(reason)};
    default: return {400, mqtt::name(reason)};
  }
}

std::unique_ptr<RequestParser> make_https_parser() {
  return std::make_unique<RequestParser>(https_header_bytes_max, https_body_bytes_max);
}

}  // namespace

HttpsPublisher::HttpsPublisher() : parser_(make_https_parser()) {}
HttpsPublisher::~HttpsPublisher() = default;

void HttpsPublisher::receive(BytesView input, Bytes& packets, Bytes& responses) {
  if (has_failed_) return;
  BytesView rest = input_ += input;
  while (!rest.empty() && !has_failed_) {
    boost::system::error_code error;
    rest.remove_prefix(parser_->put(rest, error));
    if (error == http::error::need_more && rest.size() <= https_header_bytes_max) break;
    if (error == http::error::body_limit) {
      fail(413, "the body is larger than 128 KiB");
    } else if (error) {
      fail(400, "the request is not valid HTTP/1.1, or its header is larger than 8 KiB");
    } else if (parser_->is_done()) {
      take_request(packets);
      parser_ = make_https_parser();
    }
  }
  input_.erase(0, has_failed_ ? Bytes::npos : input_.size() - rest.size());
  flush_failure(responses);
}

// QoS 0 is published with QoS 1 too, so that the response can report a denial.
void HttpsPublisher::take_request(Bytes& packets) {
  constexpr BytesView route = "/topics/";
  const auto& request = parser_->get();
  BytesView query{request.target().data(), request.target().size()};
  const BytesView path = take_until(query, '?');
  if (!path.starts_with(route)) return fail(404, "this port serves only POST /topics/TOPIC");
  if (request.method() != http::verb::post) return fail(405, "publish with POST");
  const std::optional<Bytes> topic = percent_decode(path.substr(route.size()));
  if (!topic || !mqtt::valid_topic(*topic)) return fail(400, "the topic is not valid");
  mqtt::PublishHead head{.qos = mqtt::Qos::at_least_once};
  while (!query.empty()) {
    const BytesView parameter = take_until(query, '&');
    head.retain = head.retain || parameter == "retain=true";
    if (parameter.starts_with("qos=") && parameter != "qos=0" && parameter != "qos=1") {
      return fail(400, "qos must be 0 or 1");
    }
    if (BytesView value = parameter; take_prefix(value, "messageExpiry=")) {
      const auto seconds = parse_number<std::uint32_t>(value);
      if (!seconds) return fail(400, "messageExpiry must be a whole number of seconds");
      if (*seconds != 0) head.expiry = seconds;
    }
  }
  if (packet_id_ == 0) packets += https_connect;
  head.packet_id = packet_id_ = static_cast<std::uint16_t>(packet_id_ % UINT16_MAX + 1);
  mqtt::encode_publish(packets, mqtt::Version::v5, head, *topic, {}, request.body());
  ++pending_;
}

void HttpsPublisher::send(BytesView packets, Bytes& responses) {
  BytesView rest = output_ += packets;
  for (;;) {
    std::size_t header = 1, size = 0;
    bool has_length = false;
    for (unsigned shift = 0; header < rest.size() && !has_length; shift += 7, ++header) {
      size |= static_cast<std::size_t>(rest[header] & 0x7f) << shift;
      has_length = (rest[header] & 0x80) == 0;
    }
    if (!has_length || rest.size() < header + size) break;
    take_packet(static_cast<std::uint8_t>(rest[0]), rest.substr(header, size), responses);
    rest.remove_prefix(header + size);
  }
  output_.erase(0, output_.size() - rest.size());
  flush_failure(responses);
}

void HttpsPublisher::take_packet(std::uint8_t first_byte, BytesView body, Bytes& responses) {
  using enum mqtt::PacketType;
  const auto type = static_cast<mqtt::PacketType>(first_byte >> 4);
  if (pending_ == 0 || (type != connack && type != puback && type != disconnect)) return;
  const std::size_t reason_at = type == puback ? 2 : type == connack ? 1 : 0;
  auto reason = static_cast<mqtt::ReasonCode>(reason_at < body.size() ? body[reason_at] : 0);
  if (type == disconnect && reason < mqtt::ReasonCode::unspecified_error) {
    reason = mqtt::ReasonCode::server_unavailable;
  }
  const auto [status, message] = outcome_of_reason(reason);
  if (type == puback) {
    --pending_;
    responses += https_response(status, message, false);
  } else if (status != 200) {
    pending_ = 0;
    fail(status, message);
  }
}

void HttpsPublisher::fail(int status, BytesView message) {
  has_failed_ = true;
  failure_ = https_response(status, message, true);
}

void HttpsPublisher::flush_failure(Bytes& responses) {
  if (pending_ == 0) responses += std::exchange(failure_, {});
}

}  // namespace naru::broker
