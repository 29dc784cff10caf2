// test/sim/fleet/sim_bridge.hpp
//
// SimBridge stands where BridgeLink and BridgeServices stand in narud. It runs a BridgeCore between
// a Wire to the node of a Pi and a Wire to the fleet's broker.
//
// Skipped time counts for the core's timers only while there is no wire to the fleet's broker. So a
// healthy connection outlives a skip, and the keep-alive check ends a dead one.
//
// One for each run of the Pi's node, which must outlive it.
#pragma once

#include "broker/bridge/bridge_facts.hpp"
#include "broker/bridge/local_requests.hpp"
#include "test/sim/fleet/bridge_check.hpp"

namespace naru::test {

// What a Pi keeps from one run of its bridge to the next.
struct SimUplink {
  WireQuality wire;
  double stall = 0;  // The chance that a transfer halts the link for seconds.
  bool has_network = true;
  Bytes date_floors;
};

class SimBridge final : public broker::LocalBroker {
 public:
  SimBridge(Server& pi, broker::BridgeSettings settings, SimUplink& uplink, BridgeCheck& check,
            Rng rng);

  void step();
  // The connection to the fleet's broker carries nothing any more. The core may not be told.
  void lose_link();
  // Keeps the world from skipping until the core has surveyed the Pi's clients.
  void await_survey();

  bool is_busy() const;
  WallMillis next_event() const;
  bool is_prepared() const { return core_.is_prepared(); }
  bool is_connected() const { return core_.is_up() && remote_.wire != nullptr; }
  broker::BridgeFacts facts() const;
  Instant now() const override;

 private:
  struct Connection {
    std::uint64_t number = 0;    // See BridgeCore::wished().
    std::unique_ptr<Wire> wire;  // Null if there is none, or it is dead.
    Bytes unread;
  };

  void look_at_queue(const Bytes& client_id, std::function<void(broker::QueuePlace)> then) override;
  void store_dead_letter(const Bytes& client_id, broker::Undeliverable letter,
                         std::function<void(bool)> then) override;
  void survey_clients(broker::ClientQuery query,
                      std::function<void(broker::ClientSurvey)> then) override;
  void hand_over(broker::CommandHandover command, std::function<void(bool)> then,
                 std::function<void(Bytes)> on_reply) override;
  void post_to_all(const std::function<void(broker::ShardCore&)>& work);

  Connection& connection(broker::Side side) {
    return side == broker::Side::local ? local_ : remote_;
  }
  void count_skipped_time();
  void receive(broker::Side side);
  void send(broker::Side side);
  void follow(broker::Side side);
  void dial();
  void take_events();

  Server& pi_;
  World& world_;
  SimUplink& uplink_;
  BridgeCheck& check_;
  Rng rng_;
  // The answers of the node. Shared, since the node can give one after this object's end.
  const std::shared_ptr<std::vector<std::function<void()>>> answers_;
  broker::BridgeCore core_;
  broker::LocalRequests requests_;
  broker::BridgeFacts facts_;
  Connection local_, remote_;
  std::vector<std::unique_ptr<Wire>> closing_;  // They still carry their last bytes.
  Millis skipped_{};                            // The part of the skipped time that counts.
  Millis world_skipped_;                        // All of it, at the last step.
  // On the world's monotonic clock.
  Instant stalled_until_, busy_until_, last_traffic_;
  bool has_commands_ = false;  // Set if the last survey was for a command.
  // While it has no connection, the core's timers fire late by this growing pause.
  WallMillis wake_pause_ = 0, wake_at_ = 0;
};

}  // namespace naru::test
