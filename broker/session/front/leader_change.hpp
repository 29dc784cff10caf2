// broker/session/front/leader_change.hpp
//
// LeaderChange applies one change of lane leaders to the front's connections. A clean session
// without a will stays connected and is announced to its new leader. A persistent session or a
// will is state of the lane: its client is kept by Resumption, or else disconnected.
//
// No IO. Front makes one on the stack for each change.
#pragma once

#include <vector>

#include "broker/session/front/gateways.hpp"
#include "broker/session/front/handshake.hpp"
#include "broker/session/front/resumption.hpp"
#include "broker/session/front/subscriptions.hpp"

namespace naru::broker {

class LeaderChange {
 public:
  // The context's settings already have the new view.
  LeaderChange(const ClusterView& before, FrontContext& context, Disconnector& disconnector,
               Handshake& handshake, Subscriptions& subscriptions, Resumption& resumption,
               Gateways& gateways)
      : before_(before),
        context_(context),
        disconnector_(disconnector),
        handshake_(handshake),
        subscriptions_(subscriptions),
        resumption_(resumption),
        gateways_(gateways) {}

  void apply();

 private:
  Place old_leader(LaneId lane) const;
  bool has_lost_leader(LaneId lane) const;
  bool has_new_leader(LaneId lane) const;
  void on_leader_lost(Connection& c);
  void finish_lost_joins(Connection& c);
  void announce(Connection& c);
  void announce_devices(Connection& c);

  const ClusterView& before_;
  FrontContext& context_;
  Disconnector& disconnector_;
  Handshake& handshake_;
  Subscriptions& subscriptions_;
  Resumption& resumption_;
  Gateways& gateways_;
  // Attached last, when the table knows every client id that is connected without a leader.
  std::vector<Connection*> to_attach_;
};

}  // namespace naru::broker
