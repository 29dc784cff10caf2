// broker/text/time_zone.cpp
#include "broker/text/time_zone.hpp"

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <mutex>
#include <set>

#include <cctz/time_zone.h>

namespace naru::broker {

namespace {

// cctz would also open a path, or `localtime`, which differs between nodes. Each part of an IANA
// name starts with a capital letter.
bool is_iana_zone_name(BytesView text) {
  constexpr std::size_t bytes_max = 64;
  constexpr BytesView others = "abcdefghijklmnopqrstuvwxyz0123456789_+-/";
  bool starts_part = true;
  for (const char each : text) {
    const bool is_capital = each >= 'A' && each <= 'Z';
    if (!is_capital && (starts_part || others.find(each) == BytesView::npos)) return false;
    starts_part = each == '/';
  }
  return !starts_part && text.size() <= bytes_max;
}

// cctz remembers a failed load for the life of the process, so it is asked only for a zone whose
// file exists. It also keeps a loaded zone, which then needs no file.
bool load_installed_zone(const Bytes& name, cctz::time_zone& zone) {
  static std::mutex mutex;
  static std::set<Bytes> loaded;
  const std::lock_guard lock{mutex};
  if (!loaded.contains(name)) {
    const char* const variable = std::getenv("TZDIR");
    const std::filesystem::path directory =
        variable != nullptr && *variable != '\0' ? variable : "/usr/share/zoneinfo";
    std::error_code ignored;
    if (!std::filesystem::is_regular_file(directory / name, ignored)) return false;
  }
  if (!cctz::load_time_zone(name, &zone)) return false;
  loaded.insert(name);
  return true;
}

std::int64_t utc_millis_in(cctz::time_zone zone, std::int64_t local, std::int64_t near) {
  const std::int64_t seconds =
      std::chrono::floor<std::chrono::seconds>(std::chrono::milliseconds{local}).count();
  const auto found = zone.lookup(cctz::civil_second{} + seconds);
  const auto millis_of = [&](auto time) -> std::int64_t {
    return local + (time.time_since_epoch().count() - seconds) * 1'000;
  };
  const std::int64_t first = millis_of(found.pre), second = millis_of(found.post);
  const bool is_repeated = found.kind == cctz::time_zone::civil_lookup::REPEATED;
  return is_repeated && std::abs(second - near) < std::abs(first - near) ? second : first;
}

}  // namespace

Result<TimeZone> find_time_zone(BytesView text) {
  if (text.empty()) return TimeZone{};
  cctz::time_zone zone;
  if (const auto minutes = parse_zone(text)) {
    zone = cctz::fixed_time_zone(std::chrono::minutes{*minutes});
  } else if (!is_iana_zone_name(text)) {
    return Error{Errc::invalid, "expected a name such as Asia/Seoul, or an offset such as +09:00"};
  } else if (!load_installed_zone(Bytes{text}, zone)) {
    return Error{Errc::invalid,
                 "unknown time zone '" + Bytes{text} +
                     "'; use a name such as Asia/Seoul, which needs the tzdata "
                     "package, or an offset such as +09:00. On Debian 13, an old name "
                     "such as US/Pacific needs tzdata-legacy"};
  }
  return TimeZone{
      [zone](std::int64_t local, std::int64_t near) { return utc_millis_in(zone, local, near); }};
}

std::optional<std::int64_t> zone_minutes_at(BytesView text, std::int64_t millis) {
  if (const auto minutes = parse_zone(text)) return minutes;
  thread_local std::map<Bytes, cctz::time_zone, std::less<>> known;  // At most all that exist.
  auto found = known.find(text);
  if (found == known.end()) {
    cctz::time_zone zone;
    if (!is_iana_zone_name(text) || !load_installed_zone(Bytes{text}, zone)) return std::nullopt;
    found = known.emplace(text, zone).first;
  }
  const auto since_epoch = std::chrono::floor<cctz::seconds>(std::chrono::milliseconds{millis});
  return found->second.lookup(cctz::time_point<cctz::seconds>{since_epoch}).offset / 60;
}

}  // namespace naru::broker
