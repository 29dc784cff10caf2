// broker/replication/placement/link_cuts.hpp
//
// LinkCuts decides which end of a broken link steps aside. Two members that reach a third one but
// not each other both keep their majority, and neither can use the lanes that the other leads. One
// of them therefore hands over its lanes and clients, and goes on as a follower.
//
// Both ends decide from the same reports. The one with more broken links steps aside, or else a
// witness, or else the one that their common peer has met later, which spares a node with clients.
//
// No IO. Owned by PeerReports.
#pragma once

#include <map>

#include "broker/replication/host/peer_messages.hpp"
#include "broker/replication/placement/peer_times.hpp"

namespace naru::broker {

// The recent reports of the reachable peers.
using Reports = std::map<MemberNumber, peer::Report>;

class LinkCuts {
 public:
  LinkCuts(MemberNumber self, const PeerTimes& peers) : self_(self), peers_(peers) {}

  void update(const cluster::Directory& directory, const Reports& reports, Instant now);
  // Returns the member for which this node steps aside, or 0.
  MemberNumber yields_to() const { return yields_to_; }

 private:
  bool loses_to(MemberNumber other, const cluster::Directory& directory,
                const Reports& reports) const;

  const MemberNumber self_;
  const PeerTimes& peers_;
  std::map<MemberNumber, Instant> cut_since_;
  MemberNumber yields_to_ = 0;
};

}  // namespace naru::broker
