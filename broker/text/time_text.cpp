#include "broker/text/time_text.hpp"

#include <algorithm>
#include <chrono>
#include <span>

#include <cctz/time_zone.h>

#include "broker/text/ascii_case.hpp"
#include "broker/text/take_prefix.hpp"
#include "broker/text/unknown_time.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {

namespace {

using MillisPoint = cctz::time_point<std::chrono::milliseconds>;

constexpr std::int64_t minute_millis = 60'000;

// cctz reads the values with `format`. The shape selects the format, so that a text is parsed only
// once. It also rejects what cctz would let pass, such as "9:1" or the year "26". In a shape:
//   0  a digit               #  one or two digits       *  one or more digits
//   a  a name                +  a sign                  ;  a decimal point or comma
//   _  one or more spaces, commas and hyphens           ~  the same, or nothing
struct TimeSpelling {
  BytesView shape, format;
};

// The first shape that fits is used. "01/02/2026" has none: its order differs between countries.
// clang-format off
constexpr struct {
  TimeSpelling dates[10] = {
    {"0000-#-#",   "%Y-%m-%d"},
    {"0000/#/#",   "%Y/%m/%d"},
    {"0000.#.#",   "%Y.%m.%d"},
    {"00000000",   "%E4Y%m%d"},
    {"#.#.0000",   "%d.%m.%Y"},
    {"#_a_0000",   "%d %b %Y"},
    {"a~#_0000",   "%b %d %Y"},
    {"a~#.#.0000", "%a %d.%m.%Y"},
    {"a~#_a_0000", "%a %d %b %Y"},
    {"a_a~#_0000", "%a %b %d %Y"},
  };
  TimeSpelling clocks[6] = {
    {"#:00:00;*",  "%H:%M:%E*S"},
    {"#:00:00",    "%H:%M:%S"},
    {"#:00",       "%H:%M"},
    {"000000;*",   "%H%M%E*S"},
    {"000000",     "%H%M%S"},
    {"0000",       "%H%M"},
  };
  TimeSpelling offsets[3] = {
    {"+00:00",     "%Ez"},
    {"+0000",      "%z"},
    {"+00",        "%z"},
  };
} time_spellings;
// clang-format on

bool is_time_digit(char c) { return c >= '0' && c <= '9'; }

bool fits_shape(char symbol, char c) {
  if (symbol == '0' || symbol == '#' || symbol == '*') return is_time_digit(c);
  if (symbol == 'a') return lower_letter(c) >= 'a' && lower_letter(c) <= 'z';
  if (symbol == '_' || symbol == '~') return c == ' ' || c == ',' || c == '-';
  if (symbol == '+') return c == '+' || c == '-';
  return symbol == ';' ? c == '.' || c == ',' : c == symbol;
}

// The arguments of cctz::parse(), which are collected part by part.
struct TimeInput {
  Bytes format, text;

  // Moves the start of `rest` to `text` if it has the shape. Otherwise changes nothing.
  bool take_shape(BytesView& rest, BytesView shape) {
    const std::size_t old_size = text.size();
    std::size_t at = 0;
    for (const char symbol : shape) {
      const bool is_gap = symbol == '_' || symbol == '~';
      const bool repeats = is_gap || symbol == '*' || symbol == 'a';
      const std::size_t from = at, size_max = repeats ? rest.size() : symbol == '#' ? 2 : 1;
      for (; at < rest.size() && at - from < size_max && fits_shape(symbol, rest[at]); ++at) {
        text.push_back(is_gap ? ' ' : symbol == ';' ? '.' : rest[at]);
      }
      if (at > from || symbol == '~') continue;
      text.resize(old_size);
      return false;
    }
    rest.remove_prefix(at);
    return true;
  }

  bool take(BytesView& rest, std::span<const TimeSpelling> spellings) {
    for (const TimeSpelling& each : spellings) {
      if (!take_shape(rest, each.shape)) continue;
      format.append(each.format).push_back(' ');
      text.push_back(' ');
      return true;
    }
    return false;
  }

  // Returns nothing for a value that does not exist, such as February 30.
  std::optional<std::int64_t> millis() const {
    MillisPoint time;
    if (!cctz::parse(format, text, cctz::utc_time_zone(), &time)) return std::nullopt;
    return time.time_since_epoch().count();
  }
};

// Ignores letter case. REQUIRES: `word` is in lower case.
bool take_time_word(BytesView& text, BytesView word) {
  if (!std::ranges::equal(text.substr(0, word.size()), word, {}, lower_letter)) return false;
  text.remove_prefix(word.size());
  return true;
}

// Takes the time of day that follows a date, and perhaps AM or PM.
bool take_time_of_day(BytesView& text, TimeInput& input) {
  take_prefix(text, ",");
  if (!take_time_word(text, "t") && !take_prefix(text, " ")) take_prefix(text, "_");
  if (!input.take(text, time_spellings.clocks)) return false;
  take_prefix(text, " ");
  const bool is_pm = take_time_word(text, "pm");
  if (!is_pm && !take_time_word(text, "am")) return true;
  take_prefix(text, " ");
  input.format.replace(input.format.find("%H"), 2, "%I").append("%p ");
  input.text.append(is_pm ? "PM " : "AM ");
  return true;
}

// Returns false unless the whole text is "Z" or an offset of less than 19 hours.
bool add_zone(BytesView text, TimeInput& input) {
  if (text == "Z" || text == "z") return true;
  const bool is_near = !text.empty() && text.substr(1, 2) <= "18";
  return is_near && input.take(text, time_spellings.offsets) && text.empty();
}

}  // namespace

std::optional<std::int64_t> parse_zone(BytesView text) {
  TimeInput input;
  const auto midnight = add_zone(text, input) ? input.millis() : std::nullopt;  // Of 1970-01-01.
  if (!midnight) return std::nullopt;
  return -*midnight / minute_millis;
}

std::optional<std::int64_t> parse_time_text(BytesView text) { return parse_time_text(text, {}); }

std::optional<std::int64_t> parse_time_text(BytesView text, const LocalTime& local) {
  text = trim(text);
  // Without this, a Unix time such as 1701011201 would be read as a date and an hour.
  const bool is_number = std::ranges::all_of(text, is_time_digit);
  const bool is_recent = text.starts_with("19") || text.starts_with("20");
  if (is_number && (!is_recent || (text.size() != 8 && text.size() != 14))) return std::nullopt;
  TimeInput input;
  if (!input.take(text, time_spellings.dates)) return std::nullopt;
  if (!text.empty() && !take_time_of_day(text, input)) return std::nullopt;
  if (text.empty()) {
    auto time = input.millis();
    if (time && local.zone != nullptr && *local.zone) time = (*local.zone)(*time, local.near);
    return time == unknown_utc_time ? std::nullopt : time;
  }
  if (!take_time_word(text, "utc")) take_time_word(text, "gmt");
  return text.empty() || add_zone(text, input) ? input.millis() : std::nullopt;
}

CivilTime civil_time(std::int64_t millis, std::int64_t zone_minutes) {
  const std::chrono::milliseconds local{millis + zone_minutes * minute_millis};
  const auto day = std::chrono::floor<std::chrono::days>(local);
  return {day.count(), (local - day).count()};
}

void append_iso_time(Bytes& out, std::int64_t millis, std::int64_t zone_minutes) {
  constexpr std::int64_t year_0 = -62'167'219'200'000, year_10000 = 253'402'300'800'000;
  const std::int64_t offset = zone_minutes * minute_millis;
  if (millis < year_0 - offset || millis >= year_10000 - offset) return;
  out += cctz::format(zone_minutes == 0 ? "%E4Y-%m-%dT%H:%M:%E3SZ" : "%E4Y-%m-%dT%H:%M:%E3S%Ez",
                      MillisPoint{std::chrono::milliseconds{millis}},
                      cctz::fixed_time_zone(std::chrono::minutes{zone_minutes}));
}

}  // namespace naru::broker
