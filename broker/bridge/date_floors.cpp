// broker/bridge/date_floors.cpp
#include "broker/bridge/date_floors.hpp"

#include <algorithm>
#include <sstream>

#include "broker/mqtt/age_claim.hpp"
#include "broker/text/plausible_millis.hpp"

namespace naru::broker {

DateFloors::DateFloors(const Bytes& rows, std::uint32_t incarnation) : incarnation_(incarnation) {
  std::istringstream text{rows};
  for (Link link; text >> link.incarnation >> link.sent_at >> link.answered_at >> link.newest;) {
    const std::int64_t newest = link.newest == Link{}.newest ? 0 : link.newest;
    if (link.incarnation < incarnation &&
        are_plausible_millis({link.sent_at, link.answered_at, newest}))
      links_.push_back(link);
  }
}

Bytes DateFloors::on_connected(StoreMillis sent_at, WallMillis answered_at) {
  constexpr std::size_t links_max = 16;
  constexpr std::int64_t no_message = INT64_MIN;
  std::erase_if(links_, [](const Link& each) { return each.newest == no_message; });
  if (links_.size() >= links_max) links_.erase(links_.begin());
  links_.push_back(
      {incarnation_, static_cast<std::int64_t>(sent_at), static_cast<std::int64_t>(answered_at)});
  std::ostringstream text;
  for (const Link& each : links_) {
    text << each.incarnation << ' ' << each.sent_at << ' ' << each.answered_at << ' ' << each.newest
         << '\n';
  }
  links_.back().newest = no_message;
  return text.str();
}

// A message that is newer than its connection can be live, and is then dated at its arrival.
std::int64_t DateFloors::Link::latest_date(std::int64_t queued_at) const {
  constexpr std::int64_t live_ms = mqtt::live_age_ms, rounding_ms = 20;
  const std::int64_t since_connect = std::min(queued_at, newest) - sent_at;
  return answered_at + since_connect + (since_connect >= 0 ? live_ms : rounding_ms);
}

WallMillis DateFloors::on_sent(const mqtt::BridgeReceipt& receipt, const mqtt::ReceiptAge& age,
                               StoreMillis now) {
  constexpr std::int64_t delay_max_ms = 60'000;  // A larger difference is a step of a clock.
  if (links_.empty()) return 0;
  Link& present = links_.back();
  const auto queued_at = static_cast<std::int64_t>(now - age.least_ms);
  present.newest = std::max(present.newest, queued_at);
  const std::int64_t estimate = present.latest_date(queued_at);
  std::int64_t floor = 0;
  for (auto link = links_.begin(); link + 1 != links_.end(); ++link) {
    const bool is_of_this_run = link->incarnation == incarnation_;
    // Each connection of this run gives a message of a dated boot the same date.
    if (is_of_this_run ? age.latest_date != 0 : link->incarnation != receipt.incarnation) continue;
    const std::int64_t date = link->latest_date(
        is_of_this_run ? queued_at : static_cast<std::int64_t>(receipt.store_time));
    if (date < estimate + delay_max_ms && (!is_of_this_run || date > estimate - delay_max_ms))
      floor = std::max(floor, date);
  }
  return static_cast<WallMillis>(std::min(floor, present.answered_at));
}

}  // namespace naru::broker
