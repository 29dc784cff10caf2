// tools/naru/admin/member_choice.hpp
//
// Finds the cluster member that an argument of a command names.
//
// Edge: asks the broker. Runs on the one thread of naru.
#pragma once

#include <cstdint>
#include <string>

#include "tools/naru/cli/control_client.hpp"

namespace naru::tools {

struct ChosenMember {
  std::uint64_t number = 0;
  std::string label;  // For messages: "node 4 (node-2)".
};

// `argument` is a member's number, cluster_node_name or cluster address. Digits are always a
// number, which the route that gets it checks. Returns an error unless exactly one member has the
// name or address.
Result<ChosenMember> choose_member(ControlClient& broker, const std::string& argument);

}  // namespace naru::tools
