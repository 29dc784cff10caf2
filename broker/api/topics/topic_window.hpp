// broker/api/topics/topic_window.hpp
//
// TopicWindow condenses the messages of a moment to the last one of each topic, and a count.
//
// No IO. One thread. Bounded by topics_max topics, with payload_bytes_max of each payload.
#pragma once

#include <map>

#include "broker/mqtt/packets.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class TopicWindow {
 public:
  static constexpr std::size_t topics_max = 250, topic_bytes_max = 1'024, payload_bytes_max = 4'096;

  void add(const mqtt::Publish& message);
  bool is_empty() const { return topics_.empty() && skipped_ == 0; }
  // Returns the JSON of an event, and starts the next window.
  Bytes take(WallMillis now);

 private:
  struct Last {
    Bytes payload;
    std::size_t payload_bytes = 0;
    std::uint64_t count = 0;
    bool retain = false;
  };

  std::map<Bytes, Last, std::less<>> topics_;
  std::uint64_t skipped_ = 0;  // Messages whose topic did not fit.
};

}  // namespace naru::broker
