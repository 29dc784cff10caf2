// broker/app/node/bridge_services.hpp
//
// BridgeServices is the node as its bridges see it. A bridge is a local client that connects
// through a socket pair.
//
// Called on the bridges' thread; connect_here() on any thread. Owned by Node.
#pragma once

#include "broker/app/access/connection_door.hpp"
#include "broker/bridge/link/bridge_link.hpp"
#include "broker/shard/loop/shards.hpp"

namespace naru::broker {

class BridgeServices final : public BridgeHost {
 public:
  BridgeServices(const Clock& clock, const Shards& shards, ConnectionDoor& limiter)
      : clock_(clock), shards_(shards), limiter_(limiter) {}

  Instant now() const override { return clock_.now(); }
  int connect_here(const Bytes& client_id, const Bytes& user) override;
  void look_at_queue(const Bytes& client_id, std::function<void(QueuePlace)> then) override;
  void store_dead_letter(const Bytes& client_id, Undeliverable letter,
                         std::function<void(bool)> then) override;
  void survey_clients(ClientQuery query, std::function<void(ClientSurvey)> then) override;
  void hand_over(CommandHandover command, std::function<void(bool)> then,
                 std::function<void(Bytes)> on_reply) override;

 private:
  const Clock& clock_;
  const Shards& shards_;
  ConnectionDoor& limiter_;
  Listener listener_;  // The bridges' connections count here. It has no socket.
};

}  // namespace naru::broker
