// broker/replication/placement/peer_times.hpp
//
// PeerTimes knows since when each other member has been reachable, or unreachable, from this node.
#pragma once

#include <map>

#include "broker/mqtt/routing/place.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class PeerTimes {
 public:
  PeerTimes(MemberNumber self, Instant start) : self_(self), start_(start) {}

  void set(MemberNumber peer, bool is_linked, Instant now) { peers_[peer] = {is_linked, now}; }

  bool reaches(MemberNumber member) const { return member == self_ || find(member).is_linked; }
  // Returns how long reaches() has had its present value.
  Duration unchanged_for(MemberNumber member, Instant now) const {
    return now - find(member).since;
  }

 private:
  struct Peer {
    bool is_linked = false;
    Instant since;
  };

  Peer find(MemberNumber member) const {
    const auto found = peers_.find(member);
    return found == peers_.end() ? Peer{false, start_} : found->second;
  }

  MemberNumber self_;
  Instant start_;
  std::map<MemberNumber, Peer> peers_;
};

}  // namespace naru::broker
