// broker/api/cluster/memory_users.hpp
//
// Names what holds the memory of a node that has reached memory_limit. The sizes are estimates from
// the data. They omit replicas, the database's buffers and the allocator's gaps.
//
// A coroutine on shard 0. It visits every device, client and retained topic, so it runs only then.
#pragma once

#include "broker/calls/control.hpp"

namespace naru::broker {

// Adds the largest users to the problem of memory_limit, if the node has that problem.
awaitable<void> name_memory_users(Control* control, NodeFacts* facts);

}  // namespace naru::broker
