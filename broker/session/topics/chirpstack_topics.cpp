// broker/session/topics/chirpstack_topics.cpp
#include "broker/session/topics/chirpstack_topics.hpp"

#include "broker/text/take_prefix.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {

std::optional<ChirpstackTopic> parse_chirpstack_topic(BytesView topic) {
  constexpr std::size_t application_bytes_max = 64, eui_digits = 16;
  if (!take_prefix(topic, "application/")) return std::nullopt;
  const BytesView application = take_until(topic, '/');
  if (application.empty() || application.size() > application_bytes_max ||
      !take_prefix(topic, "device/")) {
    return std::nullopt;
  }
  const BytesView device = take_until(topic, '/');
  const bool is_eui = device.size() == eui_digits &&
                      device.find_first_not_of("0123456789abcdef") == BytesView::npos;
  if (!is_eui || !take_prefix(topic, "event/") || topic.empty() ||
      topic.find('/') != BytesView::npos) {
    return std::nullopt;
  }
  return ChirpstackTopic{application, device, topic};
}

Bytes downlink_topic(BytesView application, BytesView device) {
  return Bytes{"application/"}
      .append(application)
      .append("/device/")
      .append(device)
      .append("/command/down");
}

}  // namespace naru::broker
