// broker/fleet/distance/way.cpp
#include "broker/fleet/distance/way.hpp"

#include "broker/fleet/distance/waypoint.hpp"

namespace naru::broker {

Way Way::unseen(double millis) { return {0, 0, reach_m(millis), reach_m(millis)}; }

Way Way::without_assumption() const {
  return Way{estimate, min, max, unmeasured} + unseen(assumed_parked_ms);
}

Way& Way::operator+=(const Way& other) {
  return *this = {estimate + other.estimate,
                  min + other.min,
                  max + other.max,
                  unmeasured + other.unmeasured,
                  assumed_parked_ms + other.assumed_parked_ms,
                  bends + other.bends};
}

Way operator-(const Way& a, const Way& b) {
  return {a.estimate - b.estimate,
          a.min - b.min,
          a.max - b.max,
          a.unmeasured - b.unmeasured,
          a.assumed_parked_ms - b.assumed_parked_ms,
          a.bends - b.bends};
}

Way part_inside(const Way& whole, Sides sides, double slack) {
  auto& [inside, outside] = sides;
  // The whole confirms a parked time only if the rest of the stretch is measured.
  if (inside.unmeasured + outside.unmeasured >= 1) {
    inside = inside.without_assumption();
    outside = outside.without_assumption();
  }
  const double missing = std::max(0.0, whole.min - inside.max - outside.max);
  const double surplus = std::max(0.0, inside.min + outside.min - whole.max);
  Way part;
  part.max = std::min(inside.max + missing, whole.max - std::max(0.0, outside.min - surplus));
  part.min = std::max({0.0, inside.min - surplus, whole.min - outside.max - missing});
  part.max = std::max(part.max, 0.0);
  part.min = std::min(part.min, part.max);
  const double both = inside.estimate + outside.estimate;
  const double share = both > 0 ? inside.estimate / both : 0.5;
  part.estimate = std::clamp(share * whole.estimate, part.min, part.max);
  const double unexplained = std::max(0.0, missing + surplus - slack);
  part.unmeasured = std::min(inside.unmeasured, outside.unmeasured + whole.unmeasured) +
                    share * whole.unmeasured + unexplained;
  part.unmeasured = std::min(part.unmeasured, part.max - part.min);
  // A departure can be longer than the one interval that the speeds allow for it.
  const auto departs = [](const Way& side) { return side.assumed_parked_ms >= 1 && side.max >= 1; };
  if (departs(outside))
    part.min = std::min(part.min, std::max(inside.min, part.min - departure_m_max));
  if (departs(inside))
    part.max = std::max(part.max, std::min(whole.max - outside.min, part.max + departure_m_max));
  return part;
}

}  // namespace naru::broker
