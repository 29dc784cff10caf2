// broker/session/front/message_dates.hpp
//
// MessageDates dates the messages of one client, and keeps those dates in the order of arrival.
//
// The client states when it queued each message, on its own monotonic clock. The fastest packet so
// far relates that clock to this node's, so no wait is overstated.
//
// No IO. A value, for one connection.
#pragma once

#include <optional>

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class MessageDates {
 public:
  MessageDates() = default;
  explicit MessageDates(Instant connect_arrival)
      : zero_(connect_arrival), checked_at_(connect_arrival) {}

  // Takes the properties of a `clock` request, which has not waited in a queue.
  void compare_clocks(BytesView properties, Instant now);
  bool knows_clock() const { return zero_.has_value(); }

  // Replaces mqtt::queued_property by a claim of age. `is_queued` is set for QoS 1 and
  // 2, which leave the client in order. REQUIRES: knows_clock().
  void add_wait(Bytes& properties, bool is_queued, Instant now, WallMillis wall);
  // Call one of these for each message. The first corrects the rounding of a date.
  WallMillis next_date(WallMillis date);
  void note_live(WallMillis arrival) { last_date_ = arrival; }

 private:
  Millis wait_of(Millis queued_at, Instant now);

  std::optional<Instant> zero_;            // When the client's clock showed 0, at the latest.
  Instant checked_at_;                     // When a packet last corrected `zero_`.
  std::optional<Instant> last_queued_at_;  // Of the last message with QoS 1 or 2.
  WallMillis last_date_ = 0;
};

}  // namespace naru::broker
