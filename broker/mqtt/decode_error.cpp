// broker/mqtt/decode_error.cpp: one row per error: its name and the code that answers it.

#include "broker/mqtt/decode_error.hpp"

#include <array>

namespace naru::mqtt {
namespace {

struct ErrorRow {
  DecodeError error;
  ReasonCode reason;
  std::string_view name;
  std::string_view text;
};

using E = DecodeError;
using R = ReasonCode;

// clang-format off
constexpr std::array error_rows{
  ErrorRow{E::none,                R::success,                      "none",                  ""},
  ErrorRow{E::malformed,           R::malformed_packet,             "malformed",             "invalid length, reserved bit or UTF-8"},
  ErrorRow{E::protocol_error,      R::protocol_error,               "protocol_error",        "MQTT protocol violation"},
  ErrorRow{E::unsupported_version, R::unsupported_protocol_version, "unsupported_version",   "use MQTT 3.1, 3.1.1 or 5.0"},
  ErrorRow{E::invalid_topic,       R::malformed_packet,             "invalid_topic",         "the topic is empty or contains wildcards"},
  ErrorRow{E::invalid_filter,      R::malformed_packet,             "invalid_filter",        "invalid wildcard or $share in the topic filter"},
  ErrorRow{E::property_unknown,    R::malformed_packet,             "property_unknown",      "unknown property"},
  ErrorRow{E::property_misplaced,  R::malformed_packet,             "property_misplaced",    "property not allowed in this packet"},
  ErrorRow{E::property_repeated,   R::protocol_error,               "property_repeated",     "duplicate property"},
  ErrorRow{E::property_value,      R::protocol_error,               "property_value",        "property value out of range"},
  ErrorRow{E::topic_alias_invalid, R::topic_alias_invalid,          "topic_alias_invalid",   "a topic alias may not be 0"},
};
// clang-format on

constexpr bool rows_in_order() {
  for (std::size_t i = 0; i < error_rows.size(); ++i) {
    if (error_rows[i].error != static_cast<DecodeError>(i)) return false;
  }
  return error_rows.back().error == DecodeError::topic_alias_invalid;
}
static_assert(rows_in_order(), "the row of an error is found by its number");

const ErrorRow& row_of(DecodeError error) { return error_rows[static_cast<std::size_t>(error)]; }

}  // namespace

ReasonCode reason_of(DecodeError error) { return row_of(error).reason; }

std::string_view name(DecodeError error) { return row_of(error).name; }

std::string_view text_of(DecodeError error) { return row_of(error).text; }

}  // namespace naru::mqtt
