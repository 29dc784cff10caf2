#include "broker/session/peer/peer_states.hpp"

#include <algorithm>

#include "cluster/lanes/lane_places.hpp"

namespace naru::broker {

void PeerStates::place(std::vector<MemberNumber> homes, const std::vector<MemberNumber>& members) {
  // Who gets lanes tells what they want before anybody publishes again.
  for (std::size_t lane = 0; lane < homes_.size(); ++lane) {
    const auto peer = peers_.find(homes[lane]);
    const bool is_new = homes[lane] != homes_[lane] && peer != peers_.end();
    if (is_new) peer->second.known = peer->second.heard_of = false;
  }
  homes_ = std::move(homes);
  for (const MemberNumber member : members) {
    if (member != self_) peers_.try_emplace(member);
  }
  std::erase_if(peers_, [&](const auto& each) {
    return std::ranges::find(members, each.first) == members.end();
  });
  if (!std::exchange(is_placed_, true)) unmet_.insert(members.begin(), members.end());
  std::erase_if(unmet_, [this](MemberNumber member) { return !peers_.contains(member); });
}

void PeerStates::place(const cluster::Directory& directory) {
  std::vector<MemberNumber> members;
  for (const cluster::DirectoryMember& each : directory.members) {
    if (!each.removed) members.push_back(each.number);
  }
  is_replicated_ = directory.is_replicated();
  format_version_ = directory.format_version;
  if (is_replicated_) {
    homes_.resize(cluster::lane_count);
    return place(homes_, members);
  }
  inherited_ = cluster::inherited_lanes(directory);
  place(cluster::homes_of(directory), members);
}

// Where lanes go to it one move after another, it may speak of the ones before: of the newest it
// will tell when it knows that it has them.
void PeerStates::told(MemberNumber number) {
  Peer& peer = peers_[number];
  for (std::size_t lane = 0; lane < peer.homes.size() && lane < homes_.size(); ++lane) {
    if (homes_[lane] == number && peer.homes[lane] != number) return;
  }
  peer.known = peer.heard_of = true;
}

void PeerStates::has_only_lane_routes(MemberNumber number) {
  const auto is_known = [this](MemberNumber leader) {
    const auto found = peers_.find(leader);
    return leader == self_ ||
           (found != peers_.end() && found->second.known && !found->second.quiet);
  };
  if (is_replicated_ && std::ranges::all_of(homes_, is_known)) peers_[number].known = true;
}

bool PeerStates::is_dead(MemberNumber peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && found->second.dead;
}

bool PeerStates::has_greeted(MemberNumber peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && found->second.shards != 0;
}

// Nobody is connected to a dead one: all that it may want is for its lanes.
bool PeerStates::is_settled(MemberNumber number, const Peer& peer) const {
  const auto may_be_its = [number](MemberNumber home) { return home == number || home == 0; };
  return peer.dead && (peer.heard_of || std::ranges::none_of(homes_, may_be_its));
}

MemberNumber PeerStates::unheard() const {
  const auto found = std::ranges::find_if(peers_, [&](const auto& each) {
    return each.second.dead && !is_settled(each.first, each.second);
  });
  return found == peers_.end() ? MemberNumber{0} : found->first;
}

bool PeerStates::can_tell_of(MemberNumber peer) const {
  const auto found = peers_.find(peer);
  if (found == peers_.end() || !found->second.heard_of) return false;
  return found->second.shards == 0 || found->second.known;
}

ClusterView PeerStates::view() const {
  ClusterView view;
  view.member = self_;
  view.homes = homes_;
  view.inherited = inherited_;
  view.is_replicated = is_replicated_;
  view.format_version = format_version_;
  view.is_starting = !unmet_.empty();
  view.needs_second_copy = is_replicated_ && peers_.size() >= 2;
  if (rebuilds_ != 0) view.unknown.push_back(self_);
  view.knows_all = !held_ && rebuilds_ == 0 && std::ranges::all_of(peers_, [&](const auto& each) {
    const Peer& peer = each.second;
    return (peer.known && !peer.quiet) || is_settled(each.first, peer);
  });
  const auto leases = static_cast<std::size_t>(std::ranges::count_if(
      peers_, [](const auto& each) { return each.second.known && !each.second.quiet; }));
  view.holds_leases = view.knows_all || 2 * leases >= peers_.size();
  view.is_whole = !view.has_leaderless_lane() && std::ranges::all_of(peers_, [](const auto& each) {
    return each.second.shards != 0;
  });
  for (const auto& [number, peer] : peers_) {
    if (view.shards.size() <= number) view.shards.resize(number + 1u);
    view.shards[number] = peer.shards;
    if (!peer.known) view.unknown.push_back(number);
  }
  for (std::size_t lane = 0; lane < homes_.size(); ++lane) {
    const MemberNumber home = homes_[lane];
    const std::uint16_t shards = home == self_        ? shards_
                                 : view.reaches(home) ? view.shards[home]
                                                      : 0;
    view.leaders.push_back(shards == 0 ? nowhere
                                       : place_of(home, static_cast<std::uint16_t>(lane % shards)));
  }
  return view;
}

}  // namespace naru::broker
