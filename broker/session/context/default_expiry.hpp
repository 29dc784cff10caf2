// broker/session/context/default_expiry.hpp
//
// The lines of default_message_expiry, and the choice of the line for a topic.
//
// Pure. Any thread. Bounded by default_expiries_max, because each publish can try every line.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "storage/base/bytes.hpp"

namespace naru::broker {

inline constexpr std::size_t default_expiries_max = 100;

struct DefaultExpiry {
  Bytes filter;
  std::uint32_t seconds = 0;  // 0 exempts the filter's topics from later lines.
};

// Returns the first line that matches the topic, or null. No line applies to a command or its
// reply, even while commands are off, because a bridge can carry them for another broker.
const DefaultExpiry* find_default_expiry(std::span<const DefaultExpiry> lines,
                                         BytesView command_prefix, BytesView topic);

}  // namespace naru::broker
