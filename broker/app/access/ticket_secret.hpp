// broker/app/access/ticket_secret.hpp
//
// The secret from which the listeners derive the keys of their TLS session tickets. In a cluster it
// is the cluster's key. A single node keeps one in its data directory, so that a restart or a
// reload costs its devices no full handshake.
//
// Reads and writes files. Called at a start or a reload, by one thread.
#pragma once

#include "broker/config/config.hpp"

namespace naru::broker {

// Returns an empty string if there is none yet, or if it cannot be read.
Bytes read_ticket_secret(const Config& config);
// Gives a single node with a TLS listener its secret, unless it has one. A failure is only logged,
// because a node must start on a full disk too. REQUIRES: the data directory is locked.
void make_ticket_secret(const Config& config);

}  // namespace naru::broker
