// broker/session/context/fences.hpp
//
// Fences find out when other shards have handed on everything they had matched before a moment:
// a RouteFence goes to each of them, and FencePassed comes back behind all that.
//
//   raise --RouteFence--> each place --FencePassed--> passed() --(the last)--> true
//
// Sans-IO. Lives on the shard; not thread-safe. Owned by ShardCore; the output must outlive it.
// Bounded by: the SUBSCRIBEs that are not answered yet.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "broker/session/context/shard_output.hpp"

namespace naru::broker {

class Fences {
 public:
  Fences(const ShardSettings& settings, ShardOutput& output)
      : settings_(settings), output_(output) {}

  // Says under which ticket passed() and lose() will name it. REQUIRES: there are places.
  std::uint64_t raise(const std::vector<Place>& places) {
    const std::uint64_t ticket = ++tickets_;
    for (const Place place : places) {
      output_.hops[place].emplace_back(hop::RouteFence{settings_.place(), ++fences_});
      raised_.emplace(fences_, Fence{ticket, member_of(place)});
    }
    open_.emplace(ticket, places.size());
    return ticket;
  }
  // The ticket that this was the last fence of; 0: there are more.
  std::uint64_t passed(const hop::FencePassed& fence) {
    const auto raised = raised_.find(fence.ticket);
    if (raised == raised_.end()) return 0;
    const std::uint64_t ticket = raised->second.ticket;
    raised_.erase(raised);
    const auto open = open_.find(ticket);
    if (--open->second != 0) return 0;
    open_.erase(open);
    return ticket;
  }
  // A node cannot be reached any more: what it matches does not concern us. Says which tickets that
  // completes, in order.
  std::vector<std::uint64_t> lose(MemberNumber node) {
    std::vector<std::uint64_t> numbers, complete;
    for (const auto& [number, fence] : raised_) {
      if (fence.node == node) numbers.push_back(number);
    }
    std::ranges::sort(numbers);
    for (const std::uint64_t number : numbers) {
      const std::uint64_t ticket = passed({number});
      if (ticket != 0) complete.push_back(ticket);
    }
    return complete;
  }

 private:
  struct Fence {
    std::uint64_t ticket = 0;
    MemberNumber node = 0;
  };
  const ShardSettings& settings_;
  ShardOutput& output_;
  boost::unordered_flat_map<std::uint64_t, Fence> raised_;      // By number, not passed yet.
  boost::unordered_flat_map<std::uint64_t, std::size_t> open_;  // By ticket: how many of them.
  std::uint64_t tickets_ = 0, fences_ = 0;
};

}  // namespace naru::broker
