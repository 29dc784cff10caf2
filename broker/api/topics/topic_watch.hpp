// broker/api/topics/topic_watch.hpp
//
// TopicWatch is the MQTT client behind GET /v1/topics. It subscribes with QoS 0 over a socket pair,
// so it sees the messages of the whole cluster, and cannot slow a publisher down.
//
// Used on shard 0. Owned by its HTTP response. Bounded by one packet and one TopicWindow.
#pragma once

#include <functional>
#include <optional>

#include "broker/api/topics/topic_window.hpp"
#include "broker/net/http/awaitable.hpp"

namespace naru::broker {

class TopicWatch {
 public:
  // Each watch takes one of the node's MQTT connections, and decodes messages on shard 0.
  static constexpr std::size_t open_max = 16;
  static std::size_t open_count();

  // Takes over `fd`, which does not block, and sends CONNECT and SUBSCRIBE.
  TopicWatch(int fd, BytesView client_id, BytesView filter, std::function<bool()> is_abandoned);
  ~TopicWatch();
  TopicWatch(const TopicWatch&) = delete;
  TopicWatch& operator=(const TopicWatch&) = delete;

  // Returns false if the broker has rejected the connection or the subscription.
  awaitable<bool> await_subscription();
  // Returns the next server-sent event, or nothing when the watch has ended.
  awaitable<std::optional<Bytes>> next_event();

 private:
  void send(BytesView packets);
  void receive();

  const int fd_;
  const std::function<bool()> is_abandoned_;
  Bytes input_;
  TopicWindow window_;
  bool is_subscribed_ = false, has_ended_ = false;
};

}  // namespace naru::broker
