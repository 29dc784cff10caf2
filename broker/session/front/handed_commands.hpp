// broker/session/front/handed_commands.hpp
//
// HandedCommands writes the commands that a bridge brings to local clients, outside their queues.
// So none is stored here, or sent again after the remote broker has withdrawn it. It reports their
// PUBACKs and replies to the bridge.
//
// No IO. Used on one shard's thread and owned by Front. A connection has one such command at a
// time.
#pragma once

#include <deque>

#include "broker/session/front/outbound.hpp"

namespace naru::broker {

class HandedCommands {
 public:
  using OnReply = std::function<void(BytesView payload)>;

  HandedCommands(FrontContext& context, Outbound& outbound)
      : context_(context), outbound_(outbound) {}

  static bool is_busy(const Connection& c) { return c.gateway && c.gateway->handed_id != 0; }
  // `done` is called once. REQUIRES: the connection is live and not busy, and with QoS 1 has room
  // in its window.
  void write(ConnectionId connection, const storage::MessageView& view,
             std::function<void(bool is_acknowledged)> done);
  static void on_puback(Connection& c, const mqtt::Ack& ack);
  static void release(Connection& c);

  // Only the latest topics stay watched.
  void watch(const Bytes& reply_topic, OnReply on_reply);
  void on_publish(BytesView topic, BytesView payload) {
    if (watched_.empty()) return;
    if (const auto found = watched_.find(topic); found != watched_.end()) found->second(payload);
  }

 private:
  FrontContext& context_;
  Outbound& outbound_;
  std::map<Bytes, OnReply, std::less<>> watched_;
  std::deque<Bytes> watch_order_;
};

}  // namespace naru::broker
