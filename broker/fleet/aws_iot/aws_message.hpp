// broker/fleet/aws_iot/aws_message.hpp
//
// AwsMessage is the JSON body of a request for a shadow, a job or a command.
//
// No IO. It borrows nothing. Its views are valid while it lives and is not moved.
#pragma once

#include "broker/text/json/json_object_writer.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class AwsMessage {
 public:
  static constexpr std::size_t client_token_bytes_max = 64;

  // An empty payload counts as an object without members. Firmware's JSON is repaired.
  explicit AwsMessage(BytesView payload);

  bool is_object() const { return !json_.empty(); }
  JsonSpan member(const Bytes& name) const;  // Kind::missing if it is absent or null.
  bool has(const Bytes& name) const;         // Also true for null.
  Bytes text(const Bytes& name) const;       // Empty unless the member is a string.
  // Reads a whole number, also from a string. Returns false if the member is something else.
  bool read_number(const Bytes& name, std::optional<std::uint64_t>& number) const;
  // Reads a boolean, also from a string.
  bool flag(const Bytes& name, bool if_absent) const {
    const BytesView other = if_absent ? "false" : "true";
    return if_absent != (member(name).raw == other || text(name) == other);
  }
  bool has_valid_token() const;

  // Adds the timestamp and this request's clientToken, without which an SDK ignores the response.
  Bytes finish_response(JsonObjectWriter& response, WallMillis now) const;

 private:
  JsonSpan find(const Bytes& name) const;

  Bytes json_;
};

// Shadows and jobs count time in seconds.
inline std::uint64_t aws_seconds(WallMillis time) { return time / 1'000; }

}  // namespace naru::broker
