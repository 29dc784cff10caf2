// broker/session/context/in_flight.hpp
//
// InFlight counts the QoS 1 and 2 messages that one client has not acknowledged, and says whether
// another may be sent. A clean session's SendWindow and a persistent session's queue each have one.
//
// An MQTT 3.x client cannot state a window, so it gets two limits by default:
// - 20 QoS 2 messages. A mosquitto bridge acknowledges and discards whatever follows those.
// - Bytes that a slow link delivers within the keep-alive, since a PINGRESP waits behind them. This
//   limit grows with what the client acknowledges in a second. A fast link therefore soon has none,
//   and a consumer that acknowledges in batches gets twice as much after each batch.
//
// No IO. A value, used on one shard.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>

#include "storage/base/clock.hpp"

namespace naru::broker {

struct ShardSettings;

struct WindowLimits {
  std::uint16_t messages = 20;
  // Nothing is sent, at any QoS, while this many QoS 2 messages are in flight.
  std::uint16_t qos2_messages = std::numeric_limits<std::uint16_t>::max();
  std::uint32_t bytes = 0;    // Of topics and payloads; 0: no limit.
  bool follows_acks = false;  // If set, `bytes` is only the minimum.
};

struct WindowClient {
  std::uint16_t messages = 0;  // The lower of its Receive Maximum and ShardSettings::max_inflight.
  std::uint16_t keep_alive_s = 0;
  bool is_v5 = false;
};
WindowLimits window_limits(const ShardSettings& settings, const WindowClient& client);
// Returns how many messages of a shared subscription a member with that window may hold.
std::uint16_t member_window(const ShardSettings& settings, std::uint16_t messages);

class InFlight {
 public:
  InFlight() = default;
  explicit InFlight(const WindowLimits& limits) : limits_(limits) {}

  void set_limits(const WindowLimits& limits) { limits_ = limits; }
  std::size_t messages() const { return messages_; }
  std::uint64_t bytes() const { return bytes_; }
  // A message of any size fits if nothing is in flight.
  bool has_room() const {
    return messages_ < limits_.messages && qos2_messages_ < limits_.qos2_messages &&
           (limits_.bytes == 0 || bytes_ < limits_.bytes || bytes_ < earned_bytes());
  }

  void add(unsigned qos, std::uint32_t bytes) {
    ++messages_;
    if (qos == 2) ++qos2_messages_;
    bytes_ += bytes;
  }
  void remove(unsigned qos, std::uint32_t bytes) {
    --messages_;
    if (qos == 2) --qos2_messages_;
    bytes_ -= bytes;
    acked_ += std::min(bytes, std::numeric_limits<std::uint32_t>::max() - acked_);
  }
  // Call it when an acknowledgement arrives, before remove(). A second begins with its first
  // acknowledgement, so a pause between two batches changes nothing.
  void note_ack(StoreMillis now) {
    constexpr std::uint32_t second = 1'000;
    if (static_cast<std::uint32_t>(now) - second_began_ < second) return;
    second_began_ = static_cast<std::uint32_t>(now);
    acked_before_ = acked_;
    acked_ = 0;
  }

 private:
  std::uint64_t earned_bytes() const {
    return limits_.follows_acks ? std::uint64_t{2} * std::max(acked_, acked_before_) : 0;
  }

  std::uint64_t bytes_ = 0;
  WindowLimits limits_;
  std::uint16_t messages_ = 0, qos2_messages_ = 0;
  std::uint32_t second_began_ = 0;              // The low bits of store time.
  std::uint32_t acked_ = 0, acked_before_ = 0;  // Bytes, in that second and in the one before it.
};

}  // namespace naru::broker
