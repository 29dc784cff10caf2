// broker/session/front/outbound.hpp
//
// Outbound writes PUBLISH packets to clients and handles their acknowledgements. For a clean
// session it keeps the send window and the queue. For a persistent session the lane keeps both,
// and Outbound passes messages and acknowledgements between lane and client.
//
// No IO. Used on one shard's thread and owned by Front. A clean session's queue is bounded by
// ShardSettings::max_waiting, and its output by max_output.
#pragma once

#include <utility>
#include <vector>

#include "broker/session/context/turn_budget.hpp"
#include "broker/session/front/authorizer.hpp"
#include "broker/session/front/mount_point.hpp"
#include "broker/session/front/publish_head.hpp"
#include "broker/session/front/retained_asker.hpp"

namespace naru::broker {

class Outbound {
 public:
  Outbound(FrontContext& context, Authorizer& authorizer, RetainedAsker& retained,
           TurnBudget& budget)
      : context_(context), authorizer_(authorizer), retained_(retained), budget_(budget) {}

  // Sends, queues or drops a message that no lane stores for this client. See LiveSink.
  void deliver(ConnectionId connection, const storage::MessageView& view, storage::MessageRef& kept,
               std::uint8_t options, const SubscriptionIds& ids);
  // Returns true if the client's permissions and packet size allow the message.
  bool can_take(const Connection& c, const storage::MessageView& view, std::uint8_t options) {
    return may_receive(c, view.topic) && fits(c, view, context_.store_now, options, {});
  }
  // Writes a message that belongs to no queue, with QoS 1 if it has a packet id.
  void write_unqueued(Connection& c, const storage::MessageView& view, mqtt::PacketId id) {
    write(c, view, id, id == 0 ? 0 : 1, false, {});
  }
  // Sends queued messages while the window and the output buffer have room.
  void send_queued(Connection& c);
  // Handles PUBACK, PUBREC and PUBCOMP.
  void on_ack(Connection& c, mqtt::PacketType type, const mqtt::Ack& ack);
  // The connection has ended: returns the messages of groups, and drops the others.
  void release(Connection& c);
  void on_time();

  // From a persistent session's lane.
  void on(hop::QueueDeliver& deliver);
  void on(const hop::QueueRelease& release);
  // From a group's lane.
  void on(hop::GroupLend& lend);
  void on(const hop::GroupTaken& taken);
  // For a clean session.
  void on(hop::CommandDeliver& deliver);
  void on(hop::RetainedFound& found);
  void on(hop::RetainedRest& rest);

 private:
  [[gnu::always_inline]] bool may_receive(const Connection& c, BytesView topic) {
    return is_visible(c.peer, topic) && authorizer_.acls_allow(c, Denial::Kind::deliver, topic);
  }
  bool is_output_full(const Connection& c) const {
    return c.output.size() > context_.settings.max_output;
  }
  void write(Connection& c, const storage::MessageView& view, mqtt::PacketId id,
             std::uint8_t options, bool dup, const SubscriptionIds& ids);
  void write_queued_qos0(Connection& c, const hop::QueueDeliver& deliver);
  void enqueue(Connection& c, const storage::MessageRef& message, std::uint8_t options,
               const SubscriptionIds& ids);
  void send_pubrel(Connection& c, mqtt::PacketId id);
  void on_clean_ack(Connection& c, mqtt::PacketType type, const mqtt::Ack& ack);
  // Returns false if the packet id is not that of a group's message.
  bool on_group_ack(Connection& c, mqtt::PacketType type, const mqtt::Ack& ack);
  void ack_to_lane(const Connection& c, mqtt::PacketId id, hop::AckKind kind);
  // Returns a QoS 0 message to the group that offered it. Returns false if no group did.
  bool decline(const storage::MessageView& view);
  // Does nothing for a message that is not a group's.
  void answer_group(ConnectionId by, const GroupPlace& place, AnswerKind kind);

  FrontContext& context_;
  Authorizer& authorizer_;
  RetainedAsker& retained_;
  TurnBudget& budget_;
  // The latest commands that clients acknowledged. A lane that has not learned of the PUBACK yet,
  // or lost that hop, offers the command again.
  std::vector<std::pair<ConnectionId, Bytes>> acked_commands_;
};

}  // namespace naru::broker
