// broker/app/invariant_log.hpp
//
// narud's handler of a broken NARU_INVARIANT. Any thread.
#pragma once

#include "storage/base/invariant.hpp"

namespace naru::broker {

// Logs each place in the source only once, because a fleet may pass it with every message.
void log_broken_invariant(const BrokenInvariant& broken);

}  // namespace naru::broker
