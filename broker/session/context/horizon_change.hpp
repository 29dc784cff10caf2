// broker/session/context/horizon_change.hpp
//
// A change to the journal's horizon, as a value, so that a core can ask for it or postpone it.
#pragma once

#include <cstdint>

#include "broker/session/hop/hop_values.hpp"

namespace naru::storage {
class Horizon;
}

namespace naru::broker {

// What the store may let go of: the journal keeps an entry until every place it names has passed.
struct HorizonChange {
  enum class Kind : std::uint8_t {
    session_opened,
    session_passed,
    session_ended,
    outbox_opened,
    outbox_closed,
    origin_opened,  // Its message may come again to that lane, from another node.
    origin_closed
  };
  Kind kind = Kind::session_opened;
  LaneId lane = 0;
  std::uint64_t number = 0;   // Session number or outbox id.
  std::uint64_t through = 0;  // session_passed: the queue number.
  storage::Origin origin;     // Of its message.
};

void change_horizon(storage::Horizon& horizon, const HorizonChange& change);

}  // namespace naru::broker
