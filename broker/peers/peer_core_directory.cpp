// broker/peers/peer_core_directory.cpp
//
// What PeerCore does with a new directory.
#include <algorithm>

#include "broker/peers/peer_core.hpp"
#include "broker/peers/replication_driver.hpp"
#include "cluster/lanes/lane_places.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {

using cluster::Directory, cluster::DirectoryMember;

ClusterView first_view(const Directory& directory, const cluster::NodeId& self,
                       std::uint16_t shards) {
  PeerStates states{directory.find(self)->number, shards};
  states.hold(directory.is_replicated());
  states.place(directory);
  return states.view();
}

void PeerCore::settle_clock(const Directory& directory) {
  if (std::ranges::count(directory.members, false, &DirectoryMember::removed) == 1)
    host_.settle_clock_alone();
}

DirectoryOutcome PeerCore::on_directory(const Directory& directory) {
  if (!is_serving()) return DirectoryOutcome::not_serving;
  if (member(node_of(self_)) == nullptr) return DirectoryOutcome::removed;
  if (!directory.is_replicated()) {
    apply_unreplicated(directory);
    return DirectoryOutcome::applied;
  }
  if (replication_ == nullptr) return DirectoryOutcome::restart_for_replication;
  if (replication_->core().needs_restart_for(directory))
    return DirectoryOutcome::restart_for_removal;
  apply_replicated(directory);
  return DirectoryOutcome::applied;
}

void PeerCore::apply_unreplicated(const Directory& directory) {
  NARU_CHECK(mover_ != nullptr);  // A replicated cluster stays replicated.
  const std::vector<MemberNumber> homes = states().homes();
  states().place(directory);
  const bool has_moved = !homes.empty() && homes != states().homes();
  if (has_moved) {  // The peers get the directory before any mail that depends on it.
    const Bytes placed = encode_mail(mail::Placed{cluster::encode_directory(directory)});
    for (const NodeId& node : std::set{liveness_.linked()}) traffic_.send(node, placed);
  }
  mover_->on_directory(directory);
  bool gains = false;
  bool inherits = false;
  for (std::size_t lane = 0; has_moved && lane < homes.size(); ++lane) {
    if (states().homes()[lane] != self_ || homes[lane] == self_) continue;
    gains = true;
    inherits = inherits || directory.find(homes[lane])->removed;
  }
  if (inherits) states().begin_rebuild();
  liveness_.on_members_changed();
  use_view_then([=, this] { on_directory_applied(directory, gains, inherits); });
}

void PeerCore::apply_replicated(const Directory& directory) {
  states().place(directory);
  replication_->core().on_directory(directory);
  liveness_.on_members_changed();
  use_view_then([this, directory] { forget_removed(directory); });
}

// Every shard has the new view. Until then a publish had to match the routes of a removed member,
// or it would have been acknowledged without being stored.
void PeerCore::on_directory_applied(const Directory& directory, bool gains, bool inherits) {
  forget_removed(directory);
  if (inherits) {
    mover_->await_groups([this] {
      states().end_rebuild();
      use_view_then([this] { confirm_lanes(); });
    });
  } else if (gains) {
    confirm_lanes();
  }
}

void PeerCore::forget_removed(const Directory& directory) {
  for (const DirectoryMember& each : directory.members) {
    if (each.removed) sync_.remove_member(each.number);
  }
  forget_routes();
}

bool PeerCore::plan_removal(Directory& next, const NodeId& self, MemberNumber number) const {
  std::vector<MemberNumber> heirs;
  for (const DirectoryMember& each : next.members) {
    const bool is_there = each.at.node == self || is_linked(each.at.node);
    if (is_there && !each.removed && each.number != number) heirs.push_back(each.number);
  }
  // The leader of lane 0 writes the directory.
  if (next.lanes[0].home == number) cluster::inherit_lane(next, 0, next.find(self)->number);
  return cluster::give_up_member(next, number, heirs);
}

}  // namespace naru::broker
