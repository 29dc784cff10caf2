// broker/stream/stream_dates.cpp
#include "broker/stream/stream_dates.hpp"

#include <algorithm>

namespace naru::broker {

StoreMillis StreamDates::next_until(StoreMillis now) const {
  constexpr StoreMillis minute = 60'000;
  constexpr std::size_t dates_wanted = 2'048;
  // A retention of seconds leaves few dates, so the first ones cover 5, 10, 20 and 40 seconds.
  if (dates_.size() < 4) return now + (StoreMillis{5'000} << dates_.size());
  if (dates_.size() < dates_wanted / 2 || is_earlier(now, dates_.front().until))
    return now + minute;
  return now + std::max(minute, (now - dates_.front().until) / dates_wanted);
}

std::optional<StoreMillis> StreamDates::reserve(StoreMillis now) {
  if (reserved_ ? !is_earlier(*reserved_, now) : has_stored_ && covers(now)) return std::nullopt;
  return reserved_ = next_until(now);
}

void StreamDates::add_stored(std::uint64_t offset, StoreMillis until) {
  if (!dates_.empty() && offset <= dates_.back().offset) return;  // A repeated record.
  dates_.push_back({offset, until});
  has_stored_ = true;
}

void StreamDates::note(std::uint64_t offset, StoreMillis appended_at) {
  if (!has_stored_ && !covers(appended_at)) dates_.push_back({offset, next_until(appended_at)});
}

void StreamDates::trim(std::uint64_t first) {
  dates_.erase(dates_.begin(),
               std::ranges::lower_bound(dates_, start_of(first), {}, &Date::offset));
}

std::uint64_t StreamDates::start_of(std::uint64_t offset) const {
  const auto next = std::ranges::upper_bound(dates_, offset, {}, &Date::offset);
  return next == dates_.begin() ? 0 : std::prev(next)->offset;
}

std::uint64_t StreamDates::expired_end(StoreMillis since, std::uint64_t end) const {
  const auto kept = std::ranges::find_if(
      dates_, [since](const Date& each) { return !is_earlier(each.until, since); });
  if (kept == dates_.begin()) return 0;
  return kept == dates_.end() ? end : kept->offset;
}

}  // namespace naru::broker
