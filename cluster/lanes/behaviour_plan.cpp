// cluster/lanes/behaviour_plan.cpp
#include "cluster/lanes/behaviour_plan.hpp"

#include <algorithm>

namespace naru::cluster {

BehaviourPlan plan_behaviour(const MemberBehaviour& self, std::span<const MemberBehaviour> others,
                             std::optional<Behaviour> recorded, FormatVersion format) {
  const Behaviour implied = implied_behaviour(format);
  BehaviourPlan plan;
  bool have_all_answered = true, do_all_agree = true;
  std::optional<Behaviour> oldest = self.in_force;
  for (const MemberBehaviour& other : others) {
    if (!other.in_force || other.option != self.option) plan.held_by.push_back(other.number);
    have_all_answered = have_all_answered && other.in_force;
    if (!other.in_force) continue;
    do_all_agree = do_all_agree && other.in_force == self.in_force;
    // Members differ where a new store has joined the data of an earlier release.
    oldest = std::min(oldest, other.in_force);
  }
  std::optional<Behaviour> wanted = recorded ? recorded : oldest;
  if (self.option && plan.held_by.empty()) wanted = self.option;
  const bool is_settled =
      recorded ? wanted == recorded : do_all_agree && wanted == self.in_force && wanted == implied;
  if (!is_settled && have_all_answered) plan.to_record = wanted;
  plan.allows_format = recorded || is_settled;
  return plan;
}

}  // namespace naru::cluster
