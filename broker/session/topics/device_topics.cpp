// broker/session/topics/device_topics.cpp
#include "broker/session/topics/device_topics.hpp"

#include <algorithm>
#include <array>

namespace naru::broker {

Bytes event_topic(BytesView kind, BytesView device) {
  Bytes topic = "$events/";
  topic.append(kind).push_back('/');
  for (const char each : device) {
    if (each == '+' || each == '#') {
      topic += each == '+' ? "%2B" : "%23";
    } else {
      topic += each;
    }
  }
  return topic;
}

Bytes state_topic(BytesView device, BytesView operation) {
  return Bytes{"$state/"}.append(device).append("/").append(operation);
}

bool has_state_topics(BytesView device) {
  return !device.empty() && device.find_first_of("/+#") == BytesView::npos;
}

std::optional<StateTopic> parse_state_topic(BytesView topic) {
  constexpr BytesView prefix = "$state/";
  constexpr auto operations =
      std::to_array<BytesView>({"get", "get/accepted", "get/rejected", "update", "update/accepted",
                                "update/rejected", "delta"});
  if (!topic.starts_with(prefix)) return std::nullopt;
  topic.remove_prefix(prefix.size());
  const std::size_t slash = topic.find('/');
  if (slash == 0 || slash == BytesView::npos) return std::nullopt;
  const StateTopic parts{topic.substr(0, slash), topic.substr(slash + 1)};
  return std::ranges::count(operations, parts.operation) != 0 ? std::optional{parts} : std::nullopt;
}

}  // namespace naru::broker
