// broker/session/front/traffic_meter.hpp
//
// TrafficMeter counts the bytes of each connection, and reports them to the leader of its lane with
// the time of its last packet. An active connection is reported once in `report_interval`, in one
// hop with the others of that leader. A silent one costs nothing.
//
// No IO. Used on one shard's thread and owned by FrontContext. It lists each connection once.
#pragma once

#include <deque>

#include "broker/session/context/shard_settings.hpp"
#include "broker/session/front/connection_table.hpp"

namespace naru::broker {

class TrafficMeter {
 public:
  static constexpr Seconds report_interval{8};

  TrafficMeter(const ShardSettings& settings, ShardOutput& output,
               const ConnectionTable& connections)
      : settings_(settings), output_(output), connections_(connections) {}

  void count(Connection& c, WireBytes bytes, Instant now, WallMillis wall) {
    if (bytes.in != 0) c.traffic.last_packet = wall;
    c.traffic.bytes.in += bytes.in;
    c.traffic.bytes.out += bytes.out;
    if (!c.awaits_report) plan_report(c, now);
  }
  // Call also when the lane has a new leader, which does not know the connection's last packet.
  void plan_report(Connection& c, Instant now);
  // Call before the connection's Detach.
  void report(Connection& c);

  void report_due(Instant now);
  Instant next_deadline() const { return listed_.empty() ? Instant::never() : listed_.front().due; }

 private:
  struct Listed {
    Instant due;
    ConnectionId id = 0;
  };

  const ShardSettings& settings_;
  ShardOutput& output_;
  const ConnectionTable& connections_;
  std::deque<Listed> listed_;  // Earliest first.
};

}  // namespace naru::broker
