// broker/stream/stream_dates.cpp
#include "broker/stream/stream_dates.hpp"

#include <algorithm>
#include <cstring>

namespace naru::broker {

StoreMillis StreamDates::next_until(StoreMillis now) const {
  constexpr StoreMillis minute = 60'000;
  constexpr std::size_t dates_wanted = 2'048;
  const std::size_t count =
      (pages_.empty() ? 0 : pages_.size() * page_dates()) + recent_.size() - trimmed_;
  // A retention of seconds leaves few dates, so the first ones cover 5, 10, 20 and 40 seconds.
  if (count < 4) return now + (StoreMillis{5'000} << count);
  if (count < dates_wanted / 2 || is_earlier(now, oldest_.until)) return now + minute;
  return now + std::max(minute, (now - oldest_.until) / dates_wanted);
}

std::optional<StoreMillis> StreamDates::reserve(StoreMillis now) {
  if (reserved_ ? !is_earlier(*reserved_, now) : has_stored_ && covers(now)) return std::nullopt;
  return reserved_ = next_until(now);
}

void StreamDates::add(Date date) {
  if (recent_.empty()) oldest_ = date;
  if (store_ != nullptr && recent_.size() >= page_dates()) {
    Bytes page(store_->page_bytes(), '\0');
    std::memcpy(page.data(), recent_.data(), page_dates() * sizeof(Date));
    if (storage::StoredPage stored{*store_, page}; !stored.empty()) {
      pages_.push_back({std::move(stored), recent_.front().offset});
      recent_ = Dates(recent_.begin() + static_cast<std::ptrdiff_t>(page_dates()), recent_.end());
    }
  }
  recent_.push_back(date);
}

StreamDates::Dates StreamDates::read_part(std::size_t part) const {
  if (part == pages_.size()) return recent_;
  Dates dates(page_dates());
  std::memcpy(static_cast<void*>(dates.data()), pages_[part].stored.read().data(),
              dates.size() * sizeof(Date));
  return dates;
}

// REQUIRES: a date covers the offset.
std::size_t StreamDates::part_of(std::uint64_t offset) const {
  if (offset >= recent_.front().offset) return pages_.size();
  const auto next = std::ranges::upper_bound(pages_, offset, {}, &Page::first);
  return static_cast<std::size_t>(next - pages_.begin()) - 1;
}

void StreamDates::add_stored(std::uint64_t offset, StoreMillis until) {
  if (!recent_.empty() && offset <= recent_.back().offset) return;  // A repeated record.
  add({offset, until});
  has_stored_ = true;
}

void StreamDates::note(std::uint64_t offset, StoreMillis appended_at) {
  if (!has_stored_ && !covers(appended_at)) add({offset, next_until(appended_at)});
}

void StreamDates::trim(std::uint64_t first) {
  if (recent_.empty() || first <= oldest_.offset) return;
  pages_.erase(pages_.begin(), pages_.begin() + static_cast<std::ptrdiff_t>(part_of(first)));
  const Dates dates = read_part(0);
  const auto kept = std::prev(std::ranges::upper_bound(dates, first, {}, &Date::offset));
  oldest_ = *kept;
  if (pages_.empty()) recent_ = Dates(kept, dates.end());
  trimmed_ = pages_.empty() ? 0 : static_cast<std::size_t>(kept - dates.begin());
}

std::uint64_t StreamDates::start_of(std::uint64_t offset) const {
  if (recent_.empty() || offset < oldest_.offset) return 0;
  const Dates dates = read_part(part_of(offset));
  return std::prev(std::ranges::upper_bound(dates, offset, {}, &Date::offset))->offset;
}

std::uint64_t StreamDates::expired_end(StoreMillis since, std::uint64_t end) const {
  if (recent_.empty() || !is_earlier(oldest_.until, since)) return 0;
  for (std::size_t part = 0; part <= pages_.size(); ++part) {
    for (const Date& each : read_part(part)) {
      if (each.offset > oldest_.offset && !is_earlier(each.until, since)) return each.offset;
    }
  }
  return end;
}

}  // namespace naru::broker
