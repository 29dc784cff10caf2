// broker/mqtt/age_claim.cpp
#include "broker/mqtt/age_claim.hpp"

#include <algorithm>
#include <charconv>

namespace naru::mqtt {

namespace {

std::optional<std::uint64_t> find_millis(BytesView properties, BytesView name) {
  constexpr double millis_max = 1e15;
  const std::optional<BytesView> text = find_user_property(properties, name);
  if (!text) return std::nullopt;
  double millis = 0;
  const auto [end, error] = std::from_chars(text->begin(), text->end(), millis);
  const bool is_valid =
      error == std::errc{} && end == text->end() && millis >= 0 && millis < millis_max;
  return is_valid ? std::optional{static_cast<std::uint64_t>(millis)} : std::nullopt;
}

}  // namespace

std::optional<std::uint64_t> claimed_age(BytesView properties) {
  return find_millis(properties, age_property);
}

void add_age(Bytes& properties, std::uint64_t wait_ms) {
  const bool has_claim = claims_age(properties);
  if (!has_claim && wait_ms < live_age_ms) return;
  const std::optional<std::uint64_t> before = has_claim ? claimed_age(properties) : 0;
  erase_user_property(properties, age_property);
  append_user_property(properties, age_property,
                       before ? std::to_string(*before + wait_ms) : "unknown");
}

std::uint64_t latest_date(BytesView properties, std::uint64_t date) {
  return std::min(find_millis(properties, before_property).value_or(date), date);
}

void limit_date(Bytes& properties, std::uint64_t received_by) {
  const std::uint64_t age = std::min(claimed_age(properties).value_or(0), received_by);
  const std::uint64_t date = latest_date(properties, received_by - age);
  erase_user_property(properties, before_property);
  append_user_property(properties, before_property, std::to_string(date));
}

std::uint64_t gateway_time(BytesView properties, std::uint64_t arrival) {
  return std::min(find_millis(properties, time_property).value_or(0), arrival);
}

}  // namespace naru::mqtt
