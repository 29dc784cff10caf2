// cluster/lanes/behaviour_plan.hpp
//
// plan_behaviour() decides which behaviour a cluster must record, and whether its format version
// may rise. A single node is a cluster of one.
//
// Without a record, the format version implies the behaviour. So an upgraded cluster must record
// its behaviour before its version rises, and a new one needs no record.
//
// No IO. A pure function.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "storage/base/behaviour.hpp"

namespace naru::cluster {

struct MemberBehaviour {
  std::uint16_t number = 0;
  std::optional<Behaviour> in_force{};  // Empty if it is unreachable or runs an earlier release.
  std::optional<Behaviour> option{};    // From its configuration file.
};

struct BehaviourPlan {
  std::optional<Behaviour> to_record{};  // Empty if the record can stay as it is.
  bool allows_format = false;            // Set if that format version would change no behaviour.
  std::vector<std::uint16_t> held_by{};  // The members that keep `self.option` from taking effect.
};

// `format` is the version that the cluster has, or is about to rise to. The behaviour changes only
// if all members have the same option.
BehaviourPlan plan_behaviour(const MemberBehaviour& self, std::span<const MemberBehaviour> others,
                             std::optional<Behaviour> recorded, FormatVersion format);

}  // namespace naru::cluster
