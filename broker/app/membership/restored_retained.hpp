// broker/app/membership/restored_retained.hpp
//
// A cluster forgets that a retained message was cleared once every member has stored that. So the
// retained messages in the backup of one member would return to all nodes. The member discards them
// if the others have gone on without it, and then copies theirs as an empty node does.
//
// Used by the thread that starts the node.
#pragma once

#include "broker/app/membership/cluster_membership.hpp"

namespace naru::broker {

// Returns true if the store's retained messages must not be loaded. It waits a few seconds for the
// other members, but only on a restored replica that has such messages.
bool has_outdated_retained(const NodeStore& store, const ClusterMembership& membership);

}  // namespace naru::broker
