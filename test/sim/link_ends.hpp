// test/sim/link_ends.hpp
//
// LinkEnds is what a simulated node's PeerCore needs of its links, as cluster/net/peers.hpp
// provides it to a real node. This base class has links whose leases never end.
#pragma once

#include "broker/mqtt/routing/place.hpp"
#include "cluster/links/link.hpp"
#include "storage/base/clock.hpp"

namespace naru::test {

class LinkEnds {
 public:
  virtual ~LinkEnds() = default;
  // The times are by the node's own clock.
  virtual Instant leased_until(broker::MemberNumber) const { return Instant::never(); }
  virtual Instant peer_leased_until(broker::MemberNumber) const { return {}; }
  virtual void lend(broker::MemberNumber, bool) {}
  virtual cluster::LinkProgress progress(broker::MemberNumber) const { return {}; }
  virtual void hold(broker::MemberNumber, bool) {}
  virtual void give_up(broker::MemberNumber) {}
};

}  // namespace naru::test
