// broker/calls/member_names.hpp
//
// Decides whether a new node's status waits for the names of the members. A member that loses its
// disk before its name is recorded cannot be replaced by that name.
//
// No IO. Any thread.
#pragma once

#include <algorithm>
#include <vector>

#include "broker/calls/member_facts.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

// Some members may have no name at all, so this is true only briefly.
inline bool are_names_pending(const std::vector<MemberFacts>& members, Duration uptime) {
  constexpr Seconds naming_time{10};
  return uptime <= naming_time && std::ranges::any_of(members, [](const MemberFacts& each) {
           return each.details.name.empty();
         });
}

}  // namespace naru::broker
