#include "broker/rules/time_text.hpp"

#include <array>
#include <chrono>
#include <cstdio>

namespace naru::broker {

namespace {

using std::chrono::year_month_day, std::chrono::local_days, std::chrono::days;

constexpr std::int64_t day_millis = 86'400'000;
constexpr std::int64_t minute_millis = 60'000;

bool is_time_digit(char c) { return c >= '0' && c <= '9'; }

// Takes so many digits off the text; nothing where they are not there.
std::optional<int> take_digits(BytesView& text, std::size_t count) {
  if (text.size() < count) return std::nullopt;
  int number = 0;
  for (const char c : text.substr(0, count)) {
    if (!is_time_digit(c)) return std::nullopt;
    number = number * 10 + (c - '0');
  }
  text.remove_prefix(count);
  return number;
}

bool take(BytesView& text, char c) {
  if (!text.starts_with(c)) return false;
  text.remove_prefix(1);
  return true;
}

std::optional<std::int64_t> take_date(BytesView& text) {
  const auto year = take_digits(text, 4);
  if (!year || !take(text, '-')) return std::nullopt;
  const auto month = take_digits(text, 2);
  if (!month || !take(text, '-')) return std::nullopt;
  const auto day = take_digits(text, 2);
  if (!day) return std::nullopt;
  const year_month_day date{std::chrono::year{*year},
                            std::chrono::month{static_cast<unsigned>(*month)},
                            std::chrono::day{static_cast<unsigned>(*day)}};
  if (!date.ok()) return std::nullopt;
  return local_days{date}.time_since_epoch().count() * day_millis;
}

// "09:00", "09:00:30", "09:00:30.25": since midnight.
std::optional<std::int64_t> take_clock(BytesView& text) {
  const auto hour = take_digits(text, 2);
  if (!hour || *hour > 23 || !take(text, ':')) return std::nullopt;
  const auto minute = take_digits(text, 2);
  if (!minute || *minute > 59) return std::nullopt;
  std::int64_t millis = (*hour * 60 + *minute) * minute_millis;
  if (!take(text, ':')) return millis;
  const auto second = take_digits(text, 2);
  if (!second || *second > 60) return std::nullopt;  // 60: a leap second.
  millis += *second * 1000;
  if (!take(text, '.') && !take(text, ',')) return millis;
  if (text.empty() || !is_time_digit(text.front())) return std::nullopt;
  for (int worth = 100; !text.empty() && is_time_digit(text.front()); worth /= 10) {
    millis += (text.front() - '0') * worth;
    text.remove_prefix(1);
  }
  return millis;
}

std::int64_t floor_div(std::int64_t a, std::int64_t b) { return a / b - (a % b < 0 ? 1 : 0); }

}  // namespace

std::optional<std::int64_t> parse_zone(BytesView text) {
  if (text == "Z" || text == "z") return 0;
  const bool is_west = text.starts_with('-');
  if (!take(text, '+') && !take(text, '-')) return std::nullopt;
  const auto hours = take_digits(text, 2);
  if (!hours || *hours > 18) return std::nullopt;
  take(text, ':');
  const auto minutes = text.empty() ? std::optional{0} : take_digits(text, 2);
  if (!minutes || *minutes > 59 || !text.empty()) return std::nullopt;
  const std::int64_t zone = *hours * 60 + *minutes;
  return is_west ? -zone : zone;
}

std::optional<std::int64_t> parse_iso_time(BytesView text) {
  const auto date = take_date(text);
  if (!date || text.empty()) return date;
  if (!take(text, 'T') && !take(text, 't') && !take(text, ' ')) return std::nullopt;
  const auto clock = take_clock(text);
  if (!clock) return std::nullopt;
  const auto zone = text.empty() ? std::optional<std::int64_t>{0} : parse_zone(text);
  if (!zone) return std::nullopt;
  return *date + *clock - *zone * minute_millis;
}

CivilTime civil_time(std::int64_t millis, std::int64_t zone_minutes) {
  const std::int64_t local = millis + zone_minutes * minute_millis;
  const std::int64_t day = floor_div(local, day_millis);
  return {day, local - day * day_millis};
}

void append_iso_time(Bytes& out, std::int64_t millis, std::int64_t zone_minutes) {
  constexpr std::int64_t farthest = 300'000'000'000'000;  // Beyond the year 9999.
  if (millis < -farthest || millis > farthest) return;
  const CivilTime time = civil_time(millis, zone_minutes);
  const year_month_day date{local_days{days{time.days}}};
  const int year = static_cast<int>(date.year());
  if (year < 0 || year > 9999) return;
  std::array<char, 96> text{};
  const auto part = [&](std::int64_t unit, std::int64_t most) {
    return static_cast<int>(time.millis / unit % most);
  };
  int size = std::snprintf(text.data(), text.size(), "%04d-%02u-%02uT%02d:%02d:%02d.%03d", year,
                           static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                           part(3'600'000, 24), part(60'000, 60), part(1000, 60), part(1, 1000));
  out.append(text.data(), static_cast<std::size_t>(size));
  if (zone_minutes == 0) return out.push_back('Z');
  const int zone = static_cast<int>(zone_minutes < 0 ? -zone_minutes : zone_minutes);
  size = std::snprintf(text.data(), text.size(), "%c%02d:%02d", zone_minutes < 0 ? '-' : '+',
                       zone / 60, zone % 60);
  out.append(text.data(), static_cast<std::size_t>(size));
}

}  // namespace naru::broker
