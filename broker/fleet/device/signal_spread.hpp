// broker/fleet/device/signal_spread.hpp
//
// Some trackers date each signal on its own. Different signals this close are one measurement.
#pragma once

#include "storage/base/clock.hpp"

namespace naru::broker {

inline constexpr WallMillis signal_spread_ms = 900;

}  // namespace naru::broker
