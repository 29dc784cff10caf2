// broker/session/publish/open_publish.hpp
//
// OpenPublish is a publish of which something has yet to be stored: who waits for it, and which
// other nodes are to answer.
//
// Sans-IO data. Lives on the shard. Owned by OpenPublishes, for as long as a part is open.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "broker/session/hop/hop.hpp"
#include "broker/session/hop/live_sink.hpp"

namespace naru::broker {

struct OpenPublish {
  struct FarPart {
    MemberNumber node = 0;
    std::optional<SpooledHop> hop;  // To wait for that node, if it is lost before it answers.
    bool answered = false;          // As many as it has answered; which of them nobody knows.
    std::uint64_t number = 0;       // Its place in the spool, then.
    bool is_live = false;  // Nothing of it is stored there, so losing the node fails no publish.
    // The message for that node's clean sessions, or with QoS 0 a MissedReport. Null: neither.
    storage::MessageRef live{};
  };

  Waiter waiter;
  std::uint32_t parts = 0;
  std::vector<Place> failed_by;  // One for each part.
  PublisherId publisher;
  bool refused = false;
  bool is_orphaned = false;  // It came from an outbox in a lane that is no longer led here.
  bool away = false;         // Somebody who was to store it could not be reached.
  ReplyTo forwarded;         // Who waits, where that is another node.
  storage::Origin origin;    // Of what that node has forwarded.
  std::vector<FarPart> far;  // Of other nodes.
  // The nodes that have sent an odd number of half answers; see joined_report.hpp.
  std::vector<MemberNumber> half_answered;
  std::size_t grown_bytes = 0;  // See RuleCost.

  void wait_for(Place place, MemberNumber self) {
    ++parts;
    if (member_of(place) != self) far.push_back({member_of(place), {}, false, 0});
  }
  // Returns null if the node has answered all its parts.
  FarPart* find_unanswered(MemberNumber node) {
    const auto found = std::ranges::find_if(
        far, [&](const FarPart& each) { return each.node == node && !each.answered; });
    return found != far.end() ? &*found : nullptr;
  }
  // None where it has answered all.
  std::vector<FarPart> take_parts_of(MemberNumber node) {
    std::vector<FarPart> taken;
    if (find_unanswered(node) == nullptr) return taken;
    const auto others =
        std::ranges::stable_partition(far, [&](const FarPart& each) { return each.node != node; });
    taken.assign(std::move_iterator{others.begin()}, std::move_iterator{others.end()});
    far.erase(others.begin(), others.end());
    return taken;
  }
};

}  // namespace naru::broker
