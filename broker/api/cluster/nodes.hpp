// broker/api/cluster/nodes.hpp
//
// The members of a cluster as GET /v1/nodes tells them.
//
// Sans-IO; pure. Any thread.
#pragma once

#include <vector>

#include "broker/calls/member_facts.hpp"
#include "broker/net/http/json_text.hpp"

namespace naru::broker {

class Control;

// The field `cluster` of the status and of the list of nodes.
Json cluster_json(Control& control);
Json usage_json(NodeUsage usage);
Json nodes_json(const std::vector<MemberFacts>& members, bool is_starting = false);

}  // namespace naru::broker
