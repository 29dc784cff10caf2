// broker/fleet/lane/trusted_since.hpp
//
// TrustedSince says since when a guard can rely on a device's values, and why not on older ones.
// It concerns the device as a whole. is_fit() in rules/evidence.hpp decides about a single value,
// also after a lost report or a bridge's gap.
//
// No IO. A value, made by GuardCheck::trusted_since().
#pragma once

#include <algorithm>
#include <array>
#include <optional>

#include "storage/base/clock.hpp"

namespace naru::broker {

// Why values before a cut-off are not trusted. Of several causes, a refusal names the first.
enum class Distrust : std::uint8_t {
  none,
  connection,  // The device has connected since. It applies only to a guard that waits.
  loss,        // The lane has lost data since, so a newer value may be missing.
  clock,       // This node's clock has gone back since. It applies only with max_age_s.
};

class TrustedSince {
 public:
  // As a cut-off, it excludes every guard, even one that reads no value.
  static constexpr WallMillis never = UINT64_MAX;

  // A time of 0 excludes nothing.
  void add(Distrust cause, WallMillis time) {
    cut_offs_.at(static_cast<std::size_t>(cause)) = std::max(cut_off(cause), time);
  }

  // These return the latest cut-off and its cause, or 0 and Distrust::none.
  WallMillis time() const { return std::ranges::max(cut_offs_); }
  Distrust cause() const {
    return static_cast<Distrust>(std::ranges::max_element(cut_offs_) - cut_offs_.begin());
  }
  WallMillis cut_off(Distrust cause) const { return cut_offs_.at(static_cast<std::size_t>(cause)); }

  // Returns the first cause that excludes a guard whose oldest value has this time, or
  // Distrust::none. The time is empty for a guard that reads no value.
  Distrust cause_against(std::optional<WallMillis> oldest_at) const {
    for (const Distrust cause : {Distrust::connection, Distrust::loss, Distrust::clock}) {
      if (cut_off(cause) == never || oldest_at.value_or(never) < cut_off(cause)) return cause;
    }
    return Distrust::none;
  }

 private:
  std::array<WallMillis, 4> cut_offs_{};  // By Distrust.
};

}  // namespace naru::broker
