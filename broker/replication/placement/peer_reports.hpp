// broker/replication/placement/peer_reports.hpp
//
// PeerReports exchanges each member's condition with its peers: its links, its disk, and the lanes
// that it sees without a leader. Reports travel beside the entries, so they also keep the groups
// from holding elections while heartbeats wait behind a large message. An idle group sends no
// heartbeats at all while its followers report that they rest.
//
// No IO. Used on the replication thread. Owned by Replication.
#pragma once

#include <map>

#include "broker/replication/placement/leadership.hpp"
#include "broker/replication/placement/link_cuts.hpp"

namespace naru::broker {

class PeerReports {
 public:
  PeerReports(ReplicationHost& host, const ReplicationSettings& settings, ReplicaSet& replicas,
              FrameOutbox& outbox, const Leadership& leadership, const PeerTimes& peers)
      : host_(host),
        settings_(settings),
        replicas_(replicas),
        outbox_(outbox),
        leadership_(leadership),
        peers_(peers),
        cuts_(settings.self(), peers) {}

  // See peer::Report. Call it repeatedly: a lower value counts only after
  // ReplicationSettings::settle_time.
  void set_shortage(std::uint8_t shortage);
  void tick(const cluster::Directory& directory);
  void on(MemberNumber from, peer::Report report);
  void on(MemberNumber from, const peer::Rests& rests);
  void on(MemberNumber from, const peer::DiskTime& time) { disk_times_[from] = time; }

  // Returns null unless the member is this node, or is reachable and has reported recently.
  const peer::Report* find(MemberNumber member) const;
  bool has_slow_disk(MemberNumber member) const;  // See DiskPace.
  MemberNumber yields_to() const { return cuts_.yields_to(); }

 private:
  void update_own(const cluster::Directory& directory);
  void compare_disks();
  void send(MemberNumber to);

  ReplicationHost& host_;
  const ReplicationSettings& settings_;
  ReplicaSet& replicas_;
  FrameOutbox& outbox_;
  const Leadership& leadership_;
  const PeerTimes& peers_;
  LinkCuts cuts_;
  peer::Report own_;  // Without contacts.
  Reports reports_;
  std::map<MemberNumber, Instant> received_at_;
  std::map<MemberNumber, peer::DiskTime> disk_times_;  // Valid while find() has a report.
  Instant send_at_;
  Instant short_until_;  // own_.shortage does not fall before then.
};

}  // namespace naru::broker
