// broker/session/context/pressure.hpp
//
// Pressure says which of a node's queues are beyond their bounds. While one is, a publish that
// would add to it waits in its socket; everything else goes on.
//
// Sans-IO value. Source: architecture section 6, back-pressure.
#pragma once

#include <cstdint>

namespace naru::broker {

using Pressure = std::uint8_t;  // Any of the following.

inline constexpr Pressure on_disk = 1;  // limits::uncommitted_bytes_per_shard, of any shard.
inline constexpr Pressure on_mail = 2;  // limits::mailbox_bytes, of any shard.

}  // namespace naru::broker
