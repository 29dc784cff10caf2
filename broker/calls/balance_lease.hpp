// broker/calls/balance_lease.hpp
//
// BalanceLease reserves a node's clients for one run of `naru clients balance`. A run holds the
// lease of every node that it reaches, and renews it with each call. The lease expires if the
// run's node fails.
//
// Used on shard 0. Owned by Control.
#pragma once

#include <cstdint>
#include <memory>

#include "broker/session/front/client_moves.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

struct BalanceLease {
  // Longer than a round of disconnects, in which a run does not call the emptier nodes.
  static constexpr StoreMillis lifetime = 30'000;

  // Returns false if another run holds the lease.
  bool acquire(std::uint64_t new_run, std::uint16_t new_node, StoreMillis now) {
    if (new_run != run) {
      if (now < expires_at) return false;
      *this = {new_run, new_node, now};
    }
    expires_at = now + lifetime;
    return true;
  }
  void release(std::uint64_t ended_run) {
    if (ended_run == run) *this = {};
  }

  std::uint64_t run = 0;
  std::uint16_t node = 0;  // The member that carries out the run.
  StoreMillis began_at = 0;
  StoreMillis expires_at = 0;
  std::size_t next_shard = 0;  // Rotates, so that all shards give up clients.
  // Those of all nodes. It is replaced and never changed, because other shards read it.
  std::shared_ptr<const MovedClients> moved = std::make_shared<MovedClients>();
};

}  // namespace naru::broker
