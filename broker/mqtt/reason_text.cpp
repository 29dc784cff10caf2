// broker/mqtt/reason_text.cpp: one row per code that refuses.

#include "broker/mqtt/reason_text.hpp"

#include <array>

namespace naru::mqtt {
namespace {

struct TextRow {
  ReasonCode code;
  std::string_view text;
};

using R = ReasonCode;

// clang-format off
constexpr std::array text_rows{
  TextRow{R::unspecified_error,                      "unspecified broker error"},
  TextRow{R::malformed_packet,                       "the packet is malformed"},
  TextRow{R::protocol_error,                         "MQTT protocol violation"},
  TextRow{R::implementation_specific_error,          "this broker does not allow it"},
  TextRow{R::unsupported_protocol_version,           "use MQTT 3.1, 3.1.1 or 5.0"},
  TextRow{R::client_identifier_not_valid,            "the client id is not allowed"},
  TextRow{R::bad_user_name_or_password,              "bad user name or password"},
  TextRow{R::not_authorized,                         "not authorized"},
  TextRow{R::server_unavailable,                     "the broker is not available"},
  TextRow{R::server_busy,                            "the broker is busy, try again later"},
  TextRow{R::banned,                                 "banned"},
  TextRow{R::server_shutting_down,                   "the broker is shutting down"},
  TextRow{R::bad_authentication_method,              "unsupported authentication method"},
  TextRow{R::keep_alive_timeout,                     "keep alive timeout"},
  TextRow{R::session_taken_over,                     "another connection uses the client id"},
  TextRow{R::topic_filter_invalid,                   "the topic filter is not allowed"},
  TextRow{R::topic_name_invalid,                     "the topic is not allowed"},
  TextRow{R::packet_identifier_in_use,               "the packet id is in use"},
  TextRow{R::packet_identifier_not_found,            "no message has this packet id"},
  TextRow{R::receive_maximum_exceeded,               "Receive Maximum exceeded"},
  TextRow{R::topic_alias_invalid,                    "the topic alias is not allowed"},
  TextRow{R::packet_too_large,                       "the packet is too large"},
  TextRow{R::message_rate_too_high,                  "message rate too high"},
  TextRow{R::quota_exceeded,                         "broker quota exceeded"},
  TextRow{R::administrative_action,                  "disconnected by the operator"},
  TextRow{R::payload_format_invalid,                 "payload format invalid"},
  TextRow{R::retain_not_supported,                   "retain not supported"},
  TextRow{R::qos_not_supported,                      "QoS not supported"},
  TextRow{R::use_another_server,                     "use another server"},
  TextRow{R::server_moved,                           "the server has moved"},
  TextRow{R::shared_subscriptions_not_supported,     "shared subscriptions not supported"},
  TextRow{R::connection_rate_exceeded,               "connection rate exceeded"},
  TextRow{R::maximum_connect_time,                   "maximum connect time exceeded"},
  TextRow{R::subscription_identifiers_not_supported, "subscription identifiers not supported"},
  TextRow{R::wildcard_subscriptions_not_supported,   "wildcards not supported"},
};
// clang-format on

}  // namespace

std::string_view text_of(ReasonCode code) {
  for (const TextRow& row : text_rows) {
    if (row.code == code) return row.text;
  }
  return {};
}

}  // namespace naru::mqtt
