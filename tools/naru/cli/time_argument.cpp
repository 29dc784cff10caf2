// tools/naru/cli/time_argument.cpp
#include "tools/naru/cli/time_argument.hpp"

#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>

#include "broker/text/time_text.hpp"

namespace naru::tools {
namespace {

struct UnitRow {
  std::string_view name;
  std::int64_t millis;
};

// Longest first, as format_duration walks it; `ms` is found by its whole name.
constexpr std::array unit_rows = {UnitRow{"d", 86'400'000}, UnitRow{"h", 3'600'000},
                                  UnitRow{"m", 60'000}, UnitRow{"s", 1000}, UnitRow{"ms", 1}};

constexpr std::int64_t longest_number = 100'000'000;  // Times the largest unit fits an int64.

Error not_a_time(std::string_view text) {
  return {Errc::invalid,
          "'" + std::string{text} +
              "' is not a time: use 2026-08-01T12:30:00Z, or -15m for 15 minutes ago"};
}

bool looks_like_date(std::string_view text) {
  return (text.size() >= 10 && text[4] == '-' && text[7] == '-') || broker::parse_time_text(text);
}

}  // namespace

Result<Millis> parse_duration(std::string_view text) {
  const Error error{Errc::invalid, "'" + std::string{text} +
                                       "' is not a duration: use a number and ms, s, m, h or d, "
                                       "such as 90s"};
  std::int64_t number = 0;
  const auto [end, failed] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (failed != std::errc{} || number < 0 || number > longest_number) return error;
  std::string_view unit = text.substr(static_cast<std::size_t>(end - text.data()));
  if (unit.empty()) unit = "s";
  for (const UnitRow& row : unit_rows) {
    if (row.name == unit) return Millis{number * row.millis};
  }
  return error;
}

Result<WallMillis> parse_time(std::string_view text, WallMillis now) {
  if (text.starts_with('-')) {
    const auto ago = parse_duration(text.substr(1));
    if (!ago) return not_a_time(text);
    const auto millis = static_cast<WallMillis>(ago->count());
    return millis > now ? 0 : now - millis;
  }
  const auto millis = broker::parse_time_text(text);
  if (!millis || *millis < 0) return not_a_time(text);
  return static_cast<WallMillis>(*millis);
}

Result<std::string> stream_position(std::string_view text, WallMillis now) {
  if (!text.starts_with('-') && !looks_like_date(text)) return std::string{text};
  return time_parameter(text, now);
}

Result<std::string> time_parameter(std::string_view text, WallMillis now) {
  if (!text.empty() && text.find_first_not_of("0123456789") == text.npos) return std::string{text};
  const auto time = parse_time(text, now);
  if (!time) return time.error();
  return std::to_string(*time);
}

std::string format_time(WallMillis time) {
  std::string text;
  broker::append_iso_time(text, static_cast<std::int64_t>(time), 0);
  return text;
}

// The two largest units say enough.
std::string format_duration(Millis duration) {
  std::int64_t rest = duration.count();
  std::string text;
  int parts = 0;
  for (const UnitRow& row : unit_rows) {
    const std::int64_t count = rest / row.millis;
    rest %= row.millis;
    if (count == 0 && parts == 0) continue;
    if (count > 0) {
      if (!text.empty()) text += ' ';
      text += std::to_string(count);
      text += row.name;
    }
    if (++parts == 2) break;
  }
  return text.empty() ? "0s" : text;
}

}  // namespace naru::tools
