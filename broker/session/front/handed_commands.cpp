// broker/session/front/handed_commands.cpp
#include "broker/session/front/handed_commands.hpp"

namespace naru::broker {

void HandedCommands::write(ConnectionId connection, const storage::MessageView& view,
                           std::function<void(bool)> done) {
  constexpr mqtt::PacketId beyond_queue_ids = 65'535;
  Connection& c = *context_.find_live(connection);
  if (view.qos == 0) {
    outbound_.write_unqueued(c, view, 0);
    return done(true);
  }
  GatewayState& state = c.as_gateway();
  state.handed_id =
      c.is_persistent() ? beyond_queue_ids : c.outbound.window.offer(mqtt::Qos::at_least_once);
  state.handed = storage::Message::make(view);
  state.handed_at = context_.now;
  state.on_handed = std::move(done);
  outbound_.write_unqueued(c, view, state.handed_id);
}

void HandedCommands::on_puback(Connection& c, const mqtt::Ack& ack) {
  if (!is_busy(c) || c.gateway->handed_id != ack.packet_id) return;
  c.gateway->handed_id = 0;
  c.gateway->handed = nullptr;
  std::exchange(c.gateway->on_handed, {})(true);
}

void HandedCommands::release(Connection& c) {
  if (!is_busy(c)) return;
  c.gateway->handed_id = 0;
  std::exchange(c.gateway->on_handed, {})(false);
}

void HandedCommands::watch(const Bytes& reply_topic, OnReply on_reply) {
  constexpr std::size_t topics_max = 1'024;
  if (watched_.insert_or_assign(reply_topic, std::move(on_reply)).second)
    watch_order_.push_back(reply_topic);
  if (watch_order_.size() <= topics_max) return;
  watched_.erase(watch_order_.front());
  watch_order_.pop_front();
}

}  // namespace naru::broker
