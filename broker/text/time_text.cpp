#include "broker/text/time_text.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <span>

#include "broker/text/unknown_time.hpp"
#include "storage/base/options.hpp"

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

// One digit or two.
std::optional<int> take_short_number(BytesView& text) {
  const auto two = take_digits(text, 2);
  return two ? two : take_digits(text, 1);
}

// Ignores letter case. REQUIRES: `word` is in lower case.
bool take_time_word(BytesView& text, BytesView word) {
  const auto is_same = [](char given, char wanted) { return (given | 0x20) == wanted; };
  if (!std::ranges::equal(text.substr(0, word.size()), word, is_same)) return false;
  text.remove_prefix(word.size());
  return true;
}

// Takes one of the names, whole or as its first three letters. Returns its number, from 1.
std::optional<int> take_name(BytesView& text, std::span<const BytesView> names) {
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (take_time_word(text, names[i]) || take_time_word(text, names[i].substr(0, 3))) {
      return static_cast<int>(i) + 1;
    }
  }
  return std::nullopt;
}

constexpr auto month_names =
    std::to_array<BytesView>({"january", "february", "march", "april", "may", "june", "july",
                              "august", "september", "october", "november", "december"});
constexpr auto weekday_names = std::to_array<BytesView>(
    {"monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"});

struct DateFields {
  std::optional<int> year, month, day;
};

// "2026-11-22", "2026/11/22", "2026.11.22" or "20261122".
DateFields take_year_first(BytesView& text) {
  DateFields date{take_digits(text, 4), {}, {}};
  const char separator = text.empty() ? '\0' : text.front();
  if (separator != '-' && separator != '/' && separator != '.') {
    date.month = take_digits(text, 2);
    date.day = take_digits(text, 2);
    return date;
  }
  text.remove_prefix(1);
  date.month = take_short_number(text);
  if (take(text, separator)) date.day = take_short_number(text);
  return date;
}

// "22.11.2026", "22 Nov 2026", "22-Nov-2026" or "Nov 22, 2026", perhaps after a weekday. Not
// "01/02/2026", whose order differs between countries.
DateFields take_year_last(BytesView& text) {
  const auto take_gap = [&text] {
    const std::size_t gap = std::min(text.find_first_not_of(" ,-"), text.size());
    text.remove_prefix(gap);
    return gap != 0;
  };
  if (take_name(text, weekday_names)) take_gap();
  DateFields date{{}, take_name(text, month_names), {}};
  if (date.month) take_gap();
  date.day = take_short_number(text);
  if (!date.month && take(text, '.')) {
    date.month = take_short_number(text);
    if (!take(text, '.')) return {};
  } else {
    if (!date.month && take_gap()) date.month = take_name(text, month_names);
    if (!take_gap()) return {};
  }
  date.year = take_digits(text, 4);
  return date;
}

std::optional<std::int64_t> take_date(BytesView& text) {
  BytesView probe = text;
  const auto [year, month, day] =
      take_digits(probe, 4) ? take_year_first(text) : take_year_last(text);
  if (!year || !month || !day) return std::nullopt;
  const year_month_day date{std::chrono::year{*year},
                            std::chrono::month{static_cast<unsigned>(*month)},
                            std::chrono::day{static_cast<unsigned>(*day)}};
  if (!date.ok()) return std::nullopt;
  return local_days{date}.time_since_epoch().count() * day_millis;
}

// "09:00", "9:00:30", "09:00:30.25" or "090030": since midnight.
std::optional<std::int64_t> take_clock(BytesView& text) {
  const auto hour = take_short_number(text);
  const bool has_colons = take(text, ':');
  const auto minute = take_digits(text, 2);
  if (!hour || *hour > 23 || !minute || *minute > 59) return std::nullopt;
  std::int64_t millis = (*hour * 60 + *minute) * minute_millis;
  if (has_colons ? !take(text, ':') : text.empty() || !is_time_digit(text.front())) return millis;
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

// The same, and perhaps AM or PM.
std::optional<std::int64_t> take_time_of_day(BytesView& text) {
  constexpr std::int64_t hour_millis = 60 * minute_millis, half_day = day_millis / 2;
  const auto clock = take_clock(text);
  take(text, ' ');
  const bool is_pm = take_time_word(text, "pm");
  if (!clock || (!is_pm && !take_time_word(text, "am"))) return clock;
  take(text, ' ');
  if (*clock < hour_millis || *clock >= half_day + hour_millis) return std::nullopt;
  return *clock % half_day + (is_pm ? half_day : 0);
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

std::optional<std::int64_t> parse_time_text(BytesView text) { return parse_time_text(text, {}); }

std::optional<std::int64_t> parse_time_text(BytesView text, const LocalTime& local) {
  const auto from_local = [&](std::int64_t time) {
    if (local.zone != nullptr && *local.zone) time = (*local.zone)(time, local.near);
    return time == unknown_utc_time ? std::nullopt : std::optional{time};
  };
  text = trim(text);
  // Without this, a Unix time such as 1701011201 would be read as a date and an hour.
  const bool is_number = std::ranges::all_of(text, is_time_digit);
  const bool is_recent = text.starts_with("19") || text.starts_with("20");
  if (is_number && (!is_recent || (text.size() != 8 && text.size() != 14))) return std::nullopt;
  const auto date = take_date(text);
  if (!date) return std::nullopt;
  if (text.empty()) return from_local(*date);
  take(text, ',');
  if (!take_time_word(text, "t") && !take(text, ' ')) take(text, '_');
  const auto clock = take_time_of_day(text);
  if (!clock) return std::nullopt;
  if (text.empty()) return from_local(*date + *clock);
  if (!take_time_word(text, "utc")) take_time_word(text, "gmt");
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
