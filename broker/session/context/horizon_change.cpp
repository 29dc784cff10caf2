// broker/session/context/horizon_change.cpp
#include "broker/session/context/horizon_change.hpp"

#include "storage/tables/horizon.hpp"

namespace naru::broker {

void change_horizon(storage::Horizon& horizon, const HorizonChange& change) {
  using Kind = HorizonChange::Kind;
  const LaneId lane = change.lane;
  switch (change.kind) {
    case Kind::session_opened: return horizon.open_session(lane, change.number);
    case Kind::session_passed: return horizon.pass(lane, change.number, change.through);
    case Kind::session_ended: return horizon.end_session(lane, change.number);
    case Kind::outbox_opened: return horizon.open_outbox(lane, change.number, change.origin);
    case Kind::outbox_closed: return horizon.close_outbox(lane, change.number, change.origin);
    case Kind::origin_opened: return horizon.open_origin(lane, change.origin);
    case Kind::origin_closed: return horizon.close_origin(lane, change.origin);
  }
}

}  // namespace naru::broker
