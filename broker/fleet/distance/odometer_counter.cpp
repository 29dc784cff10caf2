// broker/fleet/distance/odometer_counter.cpp
#include "broker/fleet/distance/odometer_counter.hpp"

#include <algorithm>
#include <utility>

#include "broker/fleet/alert/open_trip.hpp"

namespace naru::broker {
namespace {

constexpr std::int64_t odometer_unit_mm_max = 1'000'000;  // It can count in kilometres.

std::int64_t next_power_of_ten(std::int64_t value) {
  std::int64_t power = 1;
  while (power <= value) power *= 10;
  return power;
}

}  // namespace

CountedReading OdometerCounter::count(const Shown& shown, std::int64_t step_mm) {
  const WallMillis since = known_ && known_->mm == shown.mm ? known_->since : shown.since;
  known_ = Shown{shown.motion, shown.mm, since};
  doubtful_.reset();
  total_mm_ += step_mm;
  if (step_mm != 0) last_rise_mm_ = step_mm;
  return {shown.motion.point, total_mm_, std::exchange(is_estimated_, false)};
}

std::int64_t OdometerCounter::step_across(const Shown& known, const Shown& jump) {
  const std::int64_t by_fixes =
      std::max<std::int64_t>(0, jump.motion.fixes_mm - known.motion.fixes_mm);
  // Takes the speed for metres a second, the largest of the usual units.
  const double reach = odometer_unit_mm_max + std::max(2.0 * static_cast<double>(by_fixes),
                                                       jump.motion.travel - known.motion.travel);
  const std::int64_t fall = known.mm - jump.mm, rest = next_power_of_ten(known.mm) - known.mm;
  const bool has_restarted = jump.mm < fall && static_cast<double>(jump.mm) <= reach;
  if (has_restarted && rest < known.mm / 100 && static_cast<double>(rest + jump.mm) <= reach)
    return rest + jump.mm;
  if (!has_restarted && fall > 0 && fall <= last_rise_mm_) return -fall;  // `known` was a spike.
  is_estimated_ = true;
  return has_restarted ? std::max(jump.mm, by_fixes) : by_fixes;
}

OdometerCounter::Counted OdometerCounter::add(const Motion& motion, std::int64_t shown_mm,
                                              bool is_device_time) {
  const Shown shown{motion, shown_mm, motion.at};
  if (!known_) return {count(shown, 0)};
  const auto follows = [&](const Shown& earlier) {
    const std::uint64_t reach = longest_drive_mm(motion.at - earlier.since, is_device_time);
    return shown.mm >= earlier.mm &&
           shown.mm - earlier.mm <= odometer_unit_mm_max + static_cast<std::int64_t>(reach);
  };
  const Shown known = *known_;
  const std::optional<Shown> jump = doubtful_;
  if (jump && shown.mm != jump->mm && follows(*jump) && (jump->mm > known.mm || !follows(known))) {
    const CountedReading confirmed = count(*jump, step_across(known, *jump));
    return {confirmed, count(shown, shown.mm - jump->mm)};
  }
  if (jump && shown.mm == jump->mm) return {};
  if (follows(known)) return {count(shown, shown.mm - known.mm)};
  doubtful_ = shown;
  return {};
}

}  // namespace naru::broker
