// broker/calls/lane_control.hpp
//
// LaneControl is what the HTTP interface asks of a node about lanes that change their home.
//
// Interface of an edge. Called on shard 0. Bounded by the lanes there are.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>
#include "broker/replication/placement/replication_status.hpp"
#include "cluster/lanes/move_failure.hpp"

namespace naru::broker {

struct MovingFacts {
  std::string step = "resting";  // cluster::LaneMoves::Step
  std::size_t waiting = 0;       // Lanes that are to go, those on their way among them.
  std::size_t connections = 0;   // While it is drained: that are still to go.
  cluster::MoveFailure failure;  // Of the last move; empty: it went well.
  bool draining = false;
  std::uint32_t drain_rate = 0;  // Connections a second; 0: the drain is not paced.
};

class LaneControl {
 public:
  virtual ~LaneControl() = default;
  // They follow one after another; moving() says how that goes.
  virtual void move(std::vector<std::uint16_t> lanes, std::uint16_t to) = 0;
  // The node takes no client any more, and gives its lanes and clients to the others; or again it
  // does, and keeps what it has.
  virtual void drain(bool begins) = 0;
  // Limits the next or the running drain to this many disconnects a second, until drain(false).
  // REQUIRES: the cluster is replicated, and the rate is not 0.
  virtual void pace_drain(std::uint32_t /*rate*/) {}
  // Drains the node, which also gives up its replicas. It may be called repeatedly.
  virtual void retire() {
    if (!moving().draining) drain(true);
  }
  virtual void restart_stuck_lanes() {}  // See ReplicationStatus::stuck.
  virtual MovingFacts moving() const = 0;
  // Returns nothing unless the cluster is replicated.
  virtual std::optional<ReplicationStatus> replication() const { return std::nullopt; }
};

}  // namespace naru::broker
