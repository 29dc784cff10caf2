// broker/config/expiry_config.cpp
#include "broker/config/expiry_config.hpp"

#include <algorithm>
#include <sstream>

#include "broker/mqtt/filters.hpp"
#include "broker/mqtt/topics.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {

Result<DefaultExpiry> parse_default_expiry(std::string_view line) {
  const auto invalid = [](const char* text) { return Error{Errc::invalid, text}; };
  std::istringstream words{std::string{line}};
  std::string filter, duration, remark;
  words >> filter >> duration >> remark;
  if (duration.empty() || !(remark.empty() || remark.starts_with('#')))
    return invalid("expected a topic filter without spaces, and then a duration or never");
  if (!mqtt::valid_filter(filter))
    return invalid("the topic filter is not valid; + and # must be whole levels, and # the last");
  // The other topics of the broker carry device state, jobs and commands.
  if (filter.starts_with('$') && !filter.starts_with("$events/"))
    return invalid("of the topics that begin with $, only those under $events/ can have a default");
  if (duration == "never") return DefaultExpiry{filter, 0};
  constexpr OptionSpec spec{
      .key = {}, .type = OptionType::duration, .min = 1'000, .max = 366 * 86'400'000LL};
  const Result<OptionValue> millis = parse_option(spec, duration);
  if (!millis || std::get<std::int64_t>(*millis) % 1'000 != 0)
    return invalid("expected whole seconds from 1s to 366d, such as 90s, 15m or 7d, or never");
  return DefaultExpiry{filter, static_cast<std::uint32_t>(std::get<std::int64_t>(*millis) / 1'000)};
}

std::vector<DefaultExpiry> parse_default_expiries(const std::vector<std::string>& lines) {
  std::vector<DefaultExpiry> expiries;
  for (const std::string& line : lines) {
    if (auto expiry = parse_default_expiry(line)) expiries.push_back(std::move(*expiry));
  }
  return expiries;
}

std::vector<std::string> faults_of_default_expiries(const std::vector<std::string>& lines) {
  if (lines.size() > default_expiries_max) {
    return {"default_message_expiry has more than " + std::to_string(default_expiries_max) +
            " lines; combine their filters with + or #"};
  }
  std::vector<std::string> faults;
  const std::vector<DefaultExpiry> expiries = parse_default_expiries(lines);
  for (auto later = expiries.begin(); later != expiries.end(); ++later) {
    const auto earlier = std::find_if(expiries.begin(), later, [&](const DefaultExpiry& each) {
      return mqtt::filter_covers(each.filter, later->filter);
    });
    if (earlier == later) continue;
    faults.push_back("default_message_expiry for '" + later->filter +
                     "' would never apply, because the earlier line for '" + earlier->filter +
                     "' matches all its topics; move it above that line, or remove it");
  }
  return faults;
}

}  // namespace naru::broker
