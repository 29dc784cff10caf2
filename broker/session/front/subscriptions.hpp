// broker/session/front/subscriptions.hpp
//
// Subscriptions handles SUBSCRIBE and UNSUBSCRIBE. It keeps a clean session's filters and routes,
// and passes a persistent session's to its lane. SUBACK follows three steps: the routes are in
// effect on every node, each group has registered the member, and no retained message can be
// missed.
//
// No IO. Used on one shard's thread and owned by Front. Filters are bounded by ClientLimits, and
// pending packets by ReadGate. Spec: MQTT 5.0 sections 3.8 to 3.11 and 4.8.
#pragma once

#include <vector>

#include "broker/session/context/shard_routes.hpp"
#include "broker/session/context/turn_budget.hpp"
#include "broker/session/front/authorizer.hpp"
#include "broker/session/front/disconnector.hpp"
#include "broker/session/front/retained_asker.hpp"

namespace naru::broker {

class Subscriptions {
 public:
  Subscriptions(FrontContext& context, Disconnector& disconnector, Authorizer& authorizer,
                ShardRoutes& routes, RetainedAsker& retained, TurnBudget& budget)
      : context_(context),
        disconnector_(disconnector),
        authorizer_(authorizer),
        routes_(routes),
        retained_(retained),
        budget_(budget) {}

  // Returns false if the packet was deferred and must be offered again.
  bool on_subscribe(Connection& c, const mqtt::Frame& frame);
  void on_unsubscribe(Connection& c, const mqtt::Frame& frame);
  // Removes a subscription without an UNSUBACK.
  void revoke(Connection& c, const Bytes& filter) { unsubscribe(c, 0, {filter}); }
  // The connection has ended: removes a clean session's routes and leaves its groups.
  void release(Connection& c);
  // Reports the client's membership to the group's leader. A non-zero `reply` is the packet id of
  // the SUBSCRIBE that waits for the hop::GroupJoined.
  void announce_member(Connection& c, MemberState state, const storage::FilterRow& row,
                       mqtt::PacketId reply = 0);

  void on(hop::Subscribed& subscribed);
  void on(const hop::Unsubscribed& unsubscribed);
  void on(const hop::GroupJoined& joined);
  void on_fences_passed(std::uint64_t ticket);
  // Every shard has sent its first retained messages for the connection's new filters.
  void on_retained_started(ConnectionId id);

 private:
  // Returns the filter's code in the SUBACK.
  std::uint8_t check_filter(const Connection& c, const mqtt::SubscribeEntry& entry);
  void subscribe_clean(Connection& c, hop::Subscribe request);
  void join_groups(Connection& c, hop::Subscribed subscribed);
  void finish_join(Connection& c, mqtt::PacketId packet_id);
  void search_retained(Connection& c, hop::Subscribed subscribed);
  void send_suback(Connection& c, const hop::Subscribed& subscribed);
  // `reply` is the packet id of the UNSUBACK, or 0 for none.
  void unsubscribe(Connection& c, mqtt::PacketId reply, std::vector<Bytes> filters);

  FrontContext& context_;
  Disconnector& disconnector_;
  Authorizer& authorizer_;
  ShardRoutes& routes_;
  RetainedAsker& retained_;
  TurnBudget& budget_;
};

}  // namespace naru::broker
