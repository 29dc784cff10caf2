// broker/fleet/distance/gauge.cpp
#include "broker/fleet/distance/gauge.hpp"

#include <algorithm>
#include <cmath>

#include "storage/base/invariant.hpp"

namespace naru::broker {

bool RangeEnd::is_parked_at(const Motion& outside) const {
  constexpr WallMillis near_ms = 35 * 60'000;  // Parked cars often report each half hour.
  return !outside.moves() && std::max(outside.at, at_) - std::min(outside.at, at_) <= near_ms;
}

// A rental begins and ends with a standing car. So if the car moves at only one of the two samples,
// the whole way belongs to that side.
double RangeEnd::share_before(const Motion& earlier, const Motion& later) const {
  if (earlier.at == at_) return 0;
  if (earlier.moves() != later.moves()) return earlier.moves() ? 1 : 0;
  if (side_ == Side::start && is_parked_at(earlier)) return 0;
  if (side_ == Side::end && is_parked_at(later)) return 1;
  return static_cast<double>(at_ - earlier.at) / static_cast<double>(later.at - earlier.at);
}

void RangeEnd::note_step(const std::optional<Motion>& previous, const Motion& next) {
  if (next.at <= at_) {
    travel_ = next.travel;
  } else if (previous && previous->at <= at_) {
    travel_ = std::lerp(previous->travel, next.travel, share_before(*previous, next));
  }
}

void RangeEnd::note_reading(const GaugeReading& reading) {
  if (reading.motion.at <= at_) {
    NARU_INVARIANT(!after_);
    before_ = reading;
  } else if (!after_) {
    after_ = reading;
  }
}

std::int64_t RangeEnd::mm() const {
  if (!before_) return after_ ? after_->mm : 0;
  if (!after_ || is_at_reading()) return before_->mm;
  const Motion &earlier = before_->motion, &later = after_->motion;
  const double share = later.travel > earlier.travel
                           ? (travel_ - earlier.travel) / (later.travel - earlier.travel)
                           : share_before(earlier, later);
  NARU_INVARIANT(share >= 0 && share <= 1);
  return before_->mm + std::llround(share * static_cast<double>(after_->mm - before_->mm));
}

}  // namespace naru::broker
