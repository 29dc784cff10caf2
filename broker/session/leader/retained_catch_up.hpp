// broker/session/leader/retained_catch_up.hpp
//
// A node of a replicated cluster that has just started, or returns from a minority, copies the
// retained messages from its peers. RetainedCatchUp holds back this node's route fences until the
// shard's copies are complete, so a SUBSCRIBE waits instead of missing them.
//
// No IO. Used on one shard. Owned by LaneRetained. Bounded by the unanswered SUBSCRIBEs.
#pragma once

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

class RetainedCatchUp {
 public:
  explicit RetainedCatchUp(LaneContext& context) : context_(context) {}

  // This shard has begun to scan a peer's shard, which was unreachable in the view `before`.
  void begin(Place scanned, const ClusterView& before) {
    const auto reached =
        std::ranges::count_if(before.shards, [](auto count) { return count != 0; });
    const bool is_behind = before.is_starting || std::ssize(before.unknown) > reached;
    if (context_.settings.cluster.is_replicated && is_behind) scans_.insert(scanned);
  }
  void finish(Place scanned) {
    scans_.erase(scanned);
    release();
  }
  void lose(MemberNumber node) {
    std::erase_if(scans_, [node](Place each) { return member_of(each) == node; });
    release();
  }

  // Has the fence answered, now or after the scans. Those of other nodes never wait.
  void pass(const hop::RouteFence& fence) {
    const bool waits =
        !scans_.empty() && member_of(fence.place) == context_.settings.cluster.member;
    (waits ? held_ : context_.output.fences).push_back(fence);
  }

 private:
  void release() {
    if (!scans_.empty()) return;
    for (const hop::RouteFence& fence : std::exchange(held_, {})) pass(fence);
  }

  LaneContext& context_;
  std::set<Place> scans_;
  std::vector<hop::RouteFence> held_;
};

}  // namespace naru::broker
