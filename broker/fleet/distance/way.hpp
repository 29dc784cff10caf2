// broker/fleet/distance/way.hpp
//
// A Way is the distance of some time, with its bounds. Stretches adds up the ways between the marks
// of one gauge, such as the readings of an odometer.
//
// No IO. Values.
#pragma once

#include <algorithm>
#include <vector>

#include "storage/base/clock.hpp"

namespace naru::broker {

// All lengths are in metres.
struct Way {
  double estimate = 0, min = 0, max = 0;
  // The part of `max - min` that comes from missing or contradictory reports. The rest is the error
  // of the instruments.
  double unmeasured = 0;
  // The time that counts as parked, although neither a fix nor a reading has confirmed that.
  double assumed_parked_ms = 0;
  double bends = 0;  // The part of `max` that allows for the road between two fixes.

  static Way exact(double metres) { return {metres, metres, metres}; }
  // For a time of which nothing is known.
  static Way unseen(double millis);

  // Returns the way if the vehicle may have driven in `assumed_parked_ms`.
  Way without_assumption() const;

  Way& operator+=(const Way& other);
};

inline Way operator+(Way a, const Way& b) { return a += b; }
Way operator-(const Way& a, const Way& b);

// Returns the longest way that a vehicle drives in this time.
inline double reach_m(double millis) { return millis * 0.07; }  // 252 km/h.

// A stretch that an end of a range cuts, as a finer gauge has measured its two sides.
struct Sides {
  Way inside, outside;
};

// Returns the part of `whole` that lies inside. The sides may miss `whole` by `slack` metres. What
// they do not explain beyond that can lie on either side.
Way part_inside(const Way& whole, Sides sides, double slack);

class Stretches {
 public:
  // Appends a mark. `way` leads to it from the last one, and is ignored for the first.
  void add(WallMillis at, const Way& way) {
    sums_.push_back(times_.empty() ? Way{} : sums_.back() + way);
    times_.push_back(at);
  }

  bool empty() const { return times_.empty(); }
  const std::vector<WallMillis>& times() const { return times_; }
  // Returns the way from this mark to the next one.
  Way after(std::size_t mark) const { return sums_[mark + 1] - sums_[mark]; }
  // Returns the last mark up to this time, or else the first. REQUIRES: there is a mark.
  std::size_t mark_at(WallMillis at) const {
    const auto next = std::ranges::upper_bound(times_, at);
    return next == times_.begin() ? 0 : static_cast<std::size_t>(next - times_.begin()) - 1;
  }

  // Returns the way of a range. part(mark, from, to) measures a part of the stretch after a mark,
  // and beyond(from, to) a time before the first mark or after the last one.
  template <class Part, class Beyond>
  Way between(WallMillis from, WallMillis to, const Part& part, const Beyond& beyond) const {
    if (from >= to) return {};
    if (empty() || to < times_.front() || from >= times_.back()) return beyond(from, to);
    std::size_t first = mark_at(from);
    const std::size_t last = mark_at(to);
    Way way;
    if (from < times_.front()) {
      way = beyond(from, times_.front());
    } else if (first == last) {
      return part(first, from, to);
    } else if (times_[first] < from) {
      way = part(first, from, times_[first + 1]);
      ++first;
    }
    way += sums_[last] - sums_[first];
    if (to > times_.back()) return way + beyond(times_.back(), to);
    return times_[last] < to ? way + part(last, times_[last], to) : way;
  }

  // Returns measure() of a part of the stretch after a mark, and of the rest of that stretch.
  template <class Measure>
  Sides sides(std::size_t mark, WallMillis from, WallMillis to, const Measure& measure) const {
    return {measure(from, to), measure(times_[mark], from) + measure(to, times_[mark + 1])};
  }

 private:
  std::vector<WallMillis> times_;
  std::vector<Way> sums_;  // From the first mark to each.
};

}  // namespace naru::broker
