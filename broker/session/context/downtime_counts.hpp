// broker/session/context/downtime_counts.hpp
//
// The values of the option downtime_counts. It decides whether the time during which a node was
// down counts towards expiries. With `automatic` it does if the system clock is synchronized.
#pragma once

#include <cstdint>

namespace naru::broker {

enum class DowntimeCounts : std::uint8_t { automatic, always, never };

}  // namespace naru::broker
