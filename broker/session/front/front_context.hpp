// broker/session/front/front_context.hpp
//
// FrontContext is what all parts of the front share: the connections, the time of the current
// event loop iteration, and the ways to the socket, the lanes and the log.
//
// No IO. Used on one shard's thread and owned by Front. Settings, output and counters must outlive
// it.
#pragma once

#include "broker/session/context/provisioning_request.hpp"
#include "broker/session/front/connection_table.hpp"
#include "broker/session/front/denials.hpp"
#include "broker/session/front/recent_refusals.hpp"
#include "broker/session/front/tracer.hpp"
#include "broker/session/front/traffic_meter.hpp"
#include "storage/base/rng.hpp"

namespace naru::broker {

struct FrontContext {
  FrontContext(const ShardSettings& shard_settings, ShardOutput& shard_output,
               ShardCounters& shard_counters, Rng random)
      : settings(shard_settings),
        output(shard_output),
        counters(shard_counters),
        denials(shard_counters, shard_output),
        rng(random) {}

  // Returns null unless the connection exists, has its CONNACK and is not closing.
  Connection* find_live(ConnectionId id) const {
    Connection* const c = connections.find(id);
    return c != nullptr && c->is_live() ? c : nullptr;
  }
  // Has the connection's output sent at the end of this event loop iteration.
  void mark_dirty(Connection& c) {
    if (c.dirty) return;
    c.dirty = true;
    output.dirty.push_back(c.id);
  }
  // The same after one packet other than PUBLISH was written.
  void send_control_packet(Connection& c) {
    ++counters.control_packets_out;
    mark_dirty(c);
  }
  HopBatches::Batch& to_leader(LaneId lane) { return output.hops[settings.leader_of(lane)]; }
  // Returns null unless the session's lane is replicated. REQUIRES: c.is_persistent().
  UnansweredRequests* unanswered(Connection& c) const {
    if (!settings.cluster.is_replicated) return nullptr;
    if (!c.inbound.unanswered) c.inbound.unanswered = std::make_unique<UnansweredRequests>();
    return c.inbound.unanswered.get();
  }
  // Lets the lane send commands to a clean session that subscribes to its own.
  void offer_commands(const Connection& c);
  // Call after a CONNACK or SUBACK, so that a waiting command of a mapping is sent at once.
  void offer_mapped_commands(const Connection& c);
  // With command_resend, asks the lane for the commands that the client has not answered.
  void request_unanswered(const Connection& c);
  // Has the lane publish the delta of the client's state, if it has one.
  void request_delta(const Connection& c);
  // Counts a denial and logs it, subject to the rate limit of Denials.
  void report_denial(const Connection& c, Denial::Kind kind, BytesView topic, BytesView why);
  // Remembers why the connection is refused, for the API.
  void note_refusal(const Connection& c, BytesView why);
  // Counts and logs that an accepted client has lost its access, whatever was logged before.
  void report_revocation(const Connection& c, BytesView why);

  const ShardSettings& settings;
  ShardOutput& output;
  ShardCounters& counters;
  ConnectionTable connections;
  Denials denials;
  RecentRefusals refusals;
  Tracer tracer{output.traces, connections};
  TrafficMeter traffic{settings, output, connections};
  std::vector<ProvisioningRequest> provisioning;  // Until the end of this event loop iteration.
  Rng rng;
  Instant now;
  StoreMillis store_now = 0;
  WallMillis wall = 0;
  Pressure pressure = 0;  // The node's queues that are full.
};

}  // namespace naru::broker
