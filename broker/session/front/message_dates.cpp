// broker/session/front/message_dates.cpp
#include "broker/session/front/message_dates.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "broker/mqtt/age_claim.hpp"
#include "broker/mqtt/bridge_marks.hpp"
#include "broker/mqtt/gateway_protocol.hpp"

namespace naru::broker {

namespace {

std::optional<Millis> find_millis(BytesView properties, BytesView name) {
  constexpr double millis_max = 1e13;
  const BytesView text = mqtt::find_user_property(properties, name).value_or("");
  double queued_at = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), queued_at);
  const bool is_valid =
      error == std::errc{} && end == text.end() && std::abs(queued_at) < millis_max;
  return is_valid ? std::optional{Millis{static_cast<Millis::rep>(queued_at)}} : std::nullopt;
}

}  // namespace

void MessageDates::compare_clocks(BytesView properties, Instant now) {
  const std::optional<Millis> sent_at = find_millis(properties, mqtt::queued_property);
  if (!sent_at) return;
  if (zero_) {
    wait_of(*sent_at, now);
  } else {
    zero_ = now + -*sent_at;
    checked_at_ = now;
  }
}

Millis MessageDates::wait_of(Millis queued_at, Instant now) {
  constexpr int drift_divisor = 2'000;  // Two clocks differ by at most 500 ppm.
  const Instant zero = zero_.value_or(now) + (now - checked_at_) / drift_divisor;
  const Duration wait = now - (zero + queued_at);
  if (wait >= Duration{}) return std::chrono::duration_cast<Millis>(wait);
  zero_ = zero + wait;
  checked_at_ = now;
  return {};
}

void MessageDates::add_wait(Bytes& properties, bool is_queued, Instant now, WallMillis wall) {
  if (!mqtt::find_user_property(properties, mqtt::queued_property)) return;
  const std::optional<Millis> queued_at = find_millis(properties, mqtt::queued_property);
  const std::optional<Millis> floor = find_millis(properties, mqtt::after_property);
  mqtt::erase_user_property(properties, mqtt::after_property);
  mqtt::erase_user_property(properties, mqtt::queued_property);
  if (!queued_at) return mqtt::mark_not_live(properties);
  Duration wait = wait_of(*queued_at, now);
  if (wait >= Millis{mqtt::live_age_ms}) mqtt::mark_not_live(properties);
  if (!mqtt::claims_age(properties)) wait = {};  // It is live, and so dated at its arrival.
  if (floor) wait = std::clamp<Duration>(Millis{wall} - *floor, {}, wait);
  if (is_queued) {  // No step of the bridge's wall clock puts it before its predecessor.
    if (last_queued_at_) wait = std::min(wait, now - *last_queued_at_);
    last_queued_at_ = now + -wait;
  }
  mqtt::add_age(properties, static_cast<std::uint64_t>(wait / Millis{1}));
}

// Rounding must not reverse two reports of one millisecond.
WallMillis MessageDates::next_date(WallMillis date) {
  constexpr WallMillis rounding_ms = 20;
  if (date > last_date_ || date + rounding_ms < last_date_) last_date_ = date;
  return last_date_;
}

}  // namespace naru::broker
