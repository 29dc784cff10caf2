// broker/session/front/inbound.hpp
//
// Inbound takes PUBLISH and PUBREL from clients, gives the messages to Publisher, and sends
// PUBACK, PUBREC and PUBCOMP once a message is stored wherever it must be. PUBACK and PUBREC leave
// in the order of their publishes.
//
// No IO. Used on one shard's thread and owned by Front. Pending publishes are bounded by the
// Receive Maximum and by ReadGate; a clean session's unreleased messages by max_waiting.
#pragma once

#include "broker/session/context/topic_class.hpp"
#include "broker/session/front/command_requests.hpp"
#include "broker/session/front/gateways.hpp"
#include "broker/session/front/handed_commands.hpp"
#include "broker/session/front/outbound.hpp"
#include "broker/session/front/read_gate.hpp"
#include "broker/session/publish/publisher.hpp"

namespace naru::broker {

class Inbound final : public LiveSink {
 public:
  Inbound(FrontContext& context, Disconnector& disconnector, ReadGate& read_gate,
          Authorizer& authorizer, Outbound& outbound, Gateways& gateways,
          HandedCommands& handed_commands, CommandRequests& command_requests, Publisher& publisher)
      : context_(context),
        disconnector_(disconnector),
        read_gate_(read_gate),
        authorizer_(authorizer),
        outbound_(outbound),
        gateways_(gateways),
        handed_commands_(handed_commands),
        command_requests_(command_requests),
        publisher_(publisher) {}

  // These return false if the packet was deferred and must be offered again.
  bool on_publish(Connection& c, const mqtt::Frame& frame);
  bool on_pubrel(Connection& c, mqtt::PacketId id);

  // From a persistent session's lane: a QoS 2 message was stored, or released.
  void on(const hop::Received& received);
  void on(const hop::Completed& completed);

  // LiveSink, for the publishes of this front's clients.
  void on_published(const Waiter& waiter, bool failed) override;
  void deliver(ConnectionId connection, const storage::MessageView& view, storage::MessageRef& kept,
               std::uint8_t options, const SubscriptionIds& ids) override {
    outbound_.deliver(connection, view, kept, options, ids);
  }

 private:
  void classify(const Connection& c, BytesView topic);  // Sets topic_.
  // Resolves the topic alias. Returns false if the client was disconnected.
  bool decode(Connection& c, const mqtt::Frame& frame, mqtt::Publish& p);
  // Returns false if the publish was denied. `has_bad_delay`: its $delayed topic is malformed.
  bool permit(Connection& c, const mqtt::Publish& p, bool has_bad_delay);
  void accept(Connection& c, const mqtt::Publish& p, std::uint32_t delay_s);
  // Publishes at once. due_at is 0 unless the publish is delayed.
  void publish(Connection& c, mqtt::PacketId id, const storage::MessageView& view,
               StoreMillis due_at);
  // QoS 2: the message is kept until PUBREL, in memory or by the session's lane.
  void keep_until_release(Connection& c, mqtt::PacketId id, const storage::MessageView& view,
                          StoreMillis due_at);
  void store_until_release(Connection& c, mqtt::PacketId id, const storage::MessageView& view,
                           StoreMillis due_at);
  // Gives the message to the publisher. `kept` is the message if the caller has it, or null.
  Publisher::Outcome publish_now(const Connection& c, const storage::MessageView& view,
                                 storage::MessageRef kept, const Waiter& waiter);
  // The same for a reply to a command, whose publish also records the command's state.
  Publisher::Outcome publish_reply(const Connection& c, const storage::MessageView& view,
                                   storage::MessageRef kept, const Waiter& waiter);
  // Rejects a publish that is too large, or the notice of one that its client has dropped.
  void reject_lost(Connection& c, const mqtt::Publish& p, bool has_bad_delay);
  // Acknowledges a publish that is discarded.
  void discard(Connection& c, const mqtt::Publish& p, mqtt::ReasonCode reason, AckText text = {});
  void acknowledge(Connection& c, mqtt::PacketId id, mqtt::PacketType type, mqtt::ReasonCode reason,
                   AckText text = {});
  void send_ready_acks(Connection& c);

  FrontContext& context_;
  Disconnector& disconnector_;
  ReadGate& read_gate_;
  Authorizer& authorizer_;
  Outbound& outbound_;
  Gateways& gateways_;
  HandedCommands& handed_commands_;
  CommandRequests& command_requests_;
  Publisher& publisher_;
  TopicClass topic_;     // Of the current PUBLISH or PUBREL.
  Bytes properties_;     // Of the current publish, if some had to be removed.
  Bytes mounted_topic_;  // Of the publish at hand, on a listener with a mount point.
};

}  // namespace naru::broker
