#include "broker/session/front/connection_timers.hpp"

#include <algorithm>

namespace naru::broker {

namespace {

// How long a connection that a limit rejects may take to send CONNECT and learn the reason.
constexpr Seconds rejected_connect_timeout{2};
// A token expires by the wall clock, which can be set, so its expiry is checked this often.
constexpr Millis token_check_interval{60'000};
// Spreads the reviews after a reload, so that acl_http_url is not asked about all clients at once.
constexpr Millis review_spacing{2};

}  // namespace

Instant keep_alive_deadline(const Connection& c) {
  if (c.handshake.keep_alive_s == 0) return Instant::never();
  return c.reading.last_received + Millis{std::int64_t{c.handshake.keep_alive_s} * 1500};
}

void ConnectionTimers::start_connect_timeout(const Connection& c) {
  const bool is_rejected = c.peer.refusal != mqtt::ReasonCode::success;
  deadlines_.set(c.id, context_.now + (is_rejected ? rejected_connect_timeout
                                                   : context_.settings.limits.connect_timeout));
}

void ConnectionTimers::schedule(const Connection& c) {
  Instant due = std::min(keep_alive_deadline(c), c.reading.held_until);
  if (const WallMillis end = c.access.expires_at()) {
    const Millis left{static_cast<std::int64_t>(end > context_.wall ? end - context_.wall : 0)};
    due = std::min(due, context_.now + std::min(token_check_interval, left));
  }
  if (c.access.review_due) {
    const auto slot = static_cast<std::int64_t>(context_.rng.below(context_.connections.size()));
    due = std::min(due, context_.now + slot * review_spacing);
  }
  deadlines_.set(c.id, due);
}

}  // namespace naru::broker
