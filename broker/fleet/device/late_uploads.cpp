// broker/fleet/device/late_uploads.cpp
#include "broker/fleet/device/late_uploads.hpp"

#include <algorithm>
#include <bit>

#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

LateUploads::Period merge_periods(const LateUploads::Period& a, const LateUploads::Period& b) {
  return {std::min(a.from, b.from), std::max(a.to, b.to), std::max(a.delay, b.delay)};
}

// Returns the longest part of the period that a search reads.
WallMillis search_cost(const LateUploads::Period& period) {
  return std::min(period.to - period.from, period.delay);
}

}  // namespace

LateUploads LateUploads::decode(const Bytes* row) {
  LateUploads uploads;
  return row != nullptr && storage::decode_row(*row, uploads) ? uploads : LateUploads{};
}

bool LateUploads::note(WallMillis measured_at, WallMillis received_at) {
  // The times are rounded outwards, so that an upload of many reports changes the row seldom.
  const WallMillis from = received_at - received_at % delay_min;
  const Period added{from, from + delay_min,
                     std::bit_ceil((received_at - measured_at) / delay_min + 1) * delay_min};
  const auto covers = [&](const Period& each) {
    return each.from <= added.from && added.to <= each.to && added.delay <= each.delay;
  };
  if (std::ranges::any_of(periods_, covers)) return false;
  const auto next = std::ranges::upper_bound(periods_, from, {}, &Period::from);
  if (next != periods_.begin()) {
    Period& last = *std::prev(next);
    if (last.from == from || (last.to >= from && last.delay == added.delay)) {
      last = merge_periods(last, added);
      return true;
    }
  }
  periods_.insert(next, added);
  if (periods_.size() <= periods_max) return true;
  const auto cost = [](auto first) { return search_cost(merge_periods(first[0], first[1])); };
  auto cheapest = periods_.begin();
  for (auto each = cheapest; each + 1 != periods_.end(); ++each) {
    if (cost(each) < cost(cheapest)) cheapest = each;
  }
  *cheapest = merge_periods(cheapest[0], cheapest[1]);
  periods_.erase(cheapest + 1);
  return true;
}

std::vector<LateUploads::Period> LateUploads::reaching(WallMillis measured_until) const {
  std::vector<Period> found;
  for (Period each : periods_) {
    if (measured_until < each.to) each.to = std::min(each.to, measured_until + each.delay);
    if (each.from <= each.to) found.push_back(each);
  }
  return found;
}

}  // namespace naru::broker
