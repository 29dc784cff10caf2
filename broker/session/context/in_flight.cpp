// broker/session/context/in_flight.cpp
#include "broker/session/context/in_flight.hpp"

#include "broker/session/context/shard_settings.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

WindowLimits window_limits(const ShardSettings& settings, const WindowClient& client) {
  constexpr std::uint16_t qos2_messages = 20;
  constexpr std::uint32_t slow_link_bytes_per_s = 4 << 10;  // 32 kbit/s.
  constexpr std::uint32_t bytes_min = 16 << 10, bytes_max = 256 << 10;
  WindowLimits window{.messages = client.messages, .bytes = settings.max_inflight_bytes};
  if (client.is_v5 || settings.is_window_configured) return window;
  window.qos2_messages = qos2_messages;
  if (window.bytes == 0) {
    window.follows_acks = true;
    window.bytes =
        client.keep_alive_s == 0
            ? bytes_max
            : std::clamp(client.keep_alive_s * slow_link_bytes_per_s, bytes_min, bytes_max);
  }
  return window;
}

std::uint16_t member_window(const ShardSettings& settings, std::uint16_t messages) {
  return std::min(messages,
                  settings.is_window_configured ? settings.max_inflight : limits::lent_at_once);
}

}  // namespace naru::broker
