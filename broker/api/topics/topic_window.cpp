// broker/api/topics/topic_window.cpp
#include "broker/api/topics/topic_window.hpp"

#include <utility>

#include <nlohmann/json.hpp>

#include "broker/net/http/json_text.hpp"

namespace naru::broker {
namespace {

// Does not cut through a UTF-8 character, so that a text stays one.
BytesView payload_start(BytesView payload) {
  std::size_t size = std::min(payload.size(), TopicWindow::payload_bytes_max);
  const auto continues = [&] { return (static_cast<unsigned char>(payload[size]) & 0xc0) == 0x80; };
  for (int back = 0; back < 3 && size < payload.size() && continues(); ++back) --size;
  return payload.substr(0, size);
}

}  // namespace

void TopicWindow::add(const mqtt::Publish& message) {
  auto found = topics_.find(message.topic);
  if (found == topics_.end()) {
    if (topics_.size() == topics_max || message.topic.size() > topic_bytes_max) {
      ++skipped_;
      return;
    }
    found = topics_.emplace(message.topic, Last{}).first;
  }
  Last& last = found->second;
  last.payload = payload_start(message.payload);
  last.payload_bytes = message.payload.size();
  last.retain = message.retain;
  ++last.count;
}

Bytes TopicWindow::take(WallMillis now) {
  Json topics = Json::array();
  for (const auto& [topic, last] : std::exchange(topics_, {})) {
    Json entry{{"topic", topic},
               {"count", last.count},
               {"retain", last.retain},
               {"payload_bytes", last.payload_bytes},
               {"truncated", last.payload.size() < last.payload_bytes}};
    add_payload(entry, last.payload);
    topics.push_back(std::move(entry));
  }
  return dump(
      Json{{"at", now}, {"topics", std::move(topics)}, {"skipped", std::exchange(skipped_, 0)}});
}

}  // namespace naru::broker
