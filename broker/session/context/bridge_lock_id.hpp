// broker/session/context/bridge_lock_id.hpp
//
// In a cluster, a bridge runs on the node that is connected with the bridge's lock id. Unlike any
// other client id, a lock id is not taken over: a second connection is rejected.
#pragma once

#include <string>

#include "cluster/lanes/lane_id.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

inline constexpr BytesView bridge_lock_prefix = "$bridge/";
inline constexpr BytesView own_bridge_address = "bridge";  // No network client has this address.

// The lock is in the lane of the bridge's session, so both are available at the same times.
inline Bytes bridge_lock_id(BytesView session_id) {
  const Bytes stem = Bytes{bridge_lock_prefix} + Bytes{session_id.substr(0, 200)} + '/';
  for (unsigned number = 0;; ++number) {
    Bytes id = stem + std::to_string(number);
    if (cluster::lane_of(id) == cluster::lane_of(session_id)) return id;
  }
}

inline bool is_bridge_lock(BytesView client_id, BytesView address) {
  return address == own_bridge_address && client_id.starts_with(bridge_lock_prefix);
}

}  // namespace naru::broker
