// broker/replication/placement/peer_reports.cpp
#include "broker/replication/placement/peer_reports.hpp"

#include <algorithm>
#include <utility>

#include "broker/session/context/planted_fault.hpp"

namespace naru::broker {

namespace {
constexpr Millis report_interval{250};
constexpr Seconds report_lifetime{3};
}  // namespace

void PeerReports::set_shortage(std::uint8_t shortage) {
  if (shortage < own_.shortage && host_.now() < short_until_) return;
  if (settings_.planted == PlantedFault::lead_without_space) return;
  own_.shortage = shortage;
  short_until_ = host_.now() + settings_.settle_time;
}

void PeerReports::tick(const cluster::Directory& directory) {
  const Instant now = host_.now();
  if (now < send_at_) return;
  send_at_ = now + report_interval;
  std::erase_if(reports_, [&](const auto& each) {
    return !peers_.reaches(each.first) || now - received_at_[each.first] > report_lifetime;
  });
  if (settings_.planted != PlantedFault::ignore_cut_link) cuts_.update(directory, reports_, now);
  compare_disks();
  update_own(directory);
  for (const MemberNumber peer : own_.reached) send(peer);
}

// Another leader helps only if two replicas are faster. Of two peers, the slower one counts.
void PeerReports::compare_disks() {
  std::vector<Duration> times;
  for (const auto& [member, time] : disk_times_) {
    if (find(member) != nullptr) times.emplace_back(Millis{time.write_ms});
  }
  std::ranges::sort(times);
  replicas_.disk_pace().compare_with(times.size() < 2 ? std::nullopt
                                                      : std::optional{times[times.size() / 2]});
}

bool PeerReports::has_slow_disk(MemberNumber member) const {
  if (member == settings_.self()) return replicas_.disk_pace().is_slow();
  const auto found = disk_times_.find(member);
  return found != disk_times_.end() && found->second.is_slow && find(member) != nullptr;
}

void PeerReports::update_own(const cluster::Directory& directory) {
  own_.reached.clear();
  for (const cluster::DirectoryMember& each : directory.members) {
    if (!each.removed && each.number != settings_.self() && peers_.reaches(each.number))
      own_.reached.push_back(each.number);
  }
  std::ranges::stable_sort(
      own_.reached, std::greater{},
      [this, now = host_.now()](MemberNumber each) { return peers_.unchanged_for(each, now); });
  own_.is_stalled = replicas_.is_stalled();
  own_.steps_aside = cuts_.yields_to() != 0;
  own_.leaderless.clear();
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    // A leader that has the data serves the lane once it has refilled a follower.
    const bool is_elected =
        !settings_.is_witness && replicas_[lane].group.role() == raft::Group::Role::leader;
    if (leadership_.known(lane).leader == 0 && !is_elected)
      own_.leaderless.push_back({lane, replicas_.applied_to_copy(lane) == 0
                                           ? raft::Position{}
                                           : replicas_[lane].group.log().last()});
  }
}

void PeerReports::send(MemberNumber to) {
  const Instant now = host_.now();
  peer::Report report = own_;
  peer::Rests rests;
  report.contacts.reserve(cluster::group_count);
  rests.groups.reserve(cluster::group_count);
  for (GroupId id = 0; id < cluster::group_count && !own_.is_stalled; ++id) {
    const raft::Group& group = replicas_[id].group;
    if (replicas_[id].is_damaged) outbox_.add(to, id, peer::Damaged{});
    if (group.leader() != to) {
      if (std::ranges::count(group.followers(), to, &raft::FollowerProgress::node) != 0)
        report.contacts.push_back({id, group.term(), true});
    } else if (const auto position = group.rests_at(now)) {
      rests.groups.push_back({id, *position});
    } else {
      report.contacts.push_back({id, group.term(), false});
    }
  }
  outbox_.add(to, cluster::cluster_log, std::move(report));
  if (!rests.groups.empty()) outbox_.add(to, cluster::cluster_log, std::move(rests));
  const DiskPace& pace = replicas_.disk_pace();
  const auto write_ms = static_cast<std::uint32_t>(pace.write_time() / Millis{1});
  outbox_.add(to, cluster::cluster_log, peer::DiskTime{write_ms, pace.is_slow()});
}

void PeerReports::on(MemberNumber from, peer::Report report) {
  const Instant now = host_.now();
  replicas_.on_contacts(from, std::exchange(report.contacts, {}), now);
  reports_[from] = std::move(report);
  received_at_[from] = now;
}

// Only a peer that is reached gets the reports that replace its heartbeats.
void PeerReports::on(MemberNumber from, const peer::Rests& rests) {
  if (peers_.reaches(from)) replicas_.on_rests(from, rests, host_.now());
}

const peer::Report* PeerReports::find(MemberNumber member) const {
  if (member == settings_.self()) return &own_;
  const auto found = reports_.find(member);
  return found == reports_.end() || !peers_.reaches(member) ? nullptr : &found->second;
}

}  // namespace naru::broker
