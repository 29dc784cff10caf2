// broker/session/front/report_gaps.hpp
//
// A guard relies on a value behind a bridge only if no later report can be missing. So a gap makes
// the older values of the bridge's devices unfit. A gap is the start of a connection, a publish
// that this node rejects, or a drop that the bridge reports.
//
// No IO. Used on one shard. Both functions ignore a client that is not a bridge of Naru.
#pragma once

#include "broker/session/front/front_context.hpp"
#include "broker/session/hop/report_gap.hpp"

namespace naru::broker {

// Call before a request that makes the device's lane check guards.
inline void send_last_gap(FrontContext& context, Connection& c, BytesView device) {
  if (!c.is_gateway_bridge()) return;
  c.gateway->last_gap = std::min(c.gateway->last_gap, context.wall);  // The clock can go back.
  const ReportGap gap{device, c.gateway->last_gap};
  context.to_leader(cluster::lane_of(device)).emplace_back(gap.encode());
}

inline void note_gap(FrontContext& context, Connection& c) {
  if (!c.is_gateway_bridge()) return;
  c.gateway->last_gap = context.wall;
  send_last_gap(context, c, c.client_id);  // Its own commands can leave without a request.
}

}  // namespace naru::broker
