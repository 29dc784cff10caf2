// broker/session/front/resumption.hpp
//
// Resumption keeps a client with a persistent session or a will connected while its replicated lane
// changes its leader. The connection is not read until the next leader has taken over the session.
// That leader is then sent the requests that its predecessor has not answered.
//
// No IO. Used on one shard. Owned by Front.
#pragma once

#include "broker/session/front/authorizer.hpp"
#include "broker/session/front/connection_timers.hpp"

namespace naru::broker {

class Resumption {
 public:
  // A connection that no leader has taken over within this time is closed.
  static constexpr Seconds wait_max{10};

  Resumption(FrontContext& context, ConnectionTimers& timers, Authorizer& authorizer)
      : context_(context), timers_(timers), authorizer_(authorizer) {}

  // Call when the connection's lane has lost its leader. Returns false if it cannot be kept.
  bool suspend(Connection& c);
  // Call when the lane of a suspended connection has a new leader. That includes a CONNECT which
  // has found no leader.
  void request(Connection& c);
  void on(const hop::Resumed& resumed);
  void on(const hop::ReleasePending& pending);

  // Ends a bridge's lock that has had no leader for a while, since another node may have it by
  // then.
  void watch_bridge_lock(Connection& c);

  // Returns false for a queued message that a deposed leader has sent.
  static bool takes_deliveries(const Connection& c, Place sender, const ShardSettings& settings) {
    return !c.is_suspended() && settings.leader_of(c.lane) == sender;
  }
  // Returns true for a PUBREC or PUBCOMP from a deposed leader on another node, since the client
  // may have reused the packet id. Also for its QoS 0 messages, once the lane has a new leader.
  bool is_stale_answer(const Hop& hop, MemberNumber sender) const;

 private:
  FrontContext& context_;
  ConnectionTimers& timers_;
  Authorizer& authorizer_;
};

}  // namespace naru::broker
