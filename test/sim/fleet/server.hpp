// test/sim/fleet/server.hpp
//
// Server is a machine that runs narud: its disk and options, and the node while that runs.
#pragma once

#include <memory>
#include <string>

#include "broker/config/rule_config.hpp"
#include "test/sim/fleet/sim_control.hpp"
#include "test/sim/sim_node.hpp"

namespace naru::test {

class World;

class Server {
 public:
  enum class Stop : std::uint8_t { crash, power_loss, clean };  // Only a single node stops cleanly.

  Server(World& its_world, std::string its_name, Rng rng)
      : world(its_world), name(std::move(its_name)), rng_(rng) {}

  // The node starts again in the first step after `downtime`.
  void stop(Stop how, Millis downtime);
  // The process does not run for this long. Its connections stay open.
  void pause(Millis time);
  // The disk refuses every write, until make_room() or a restart.
  void fill_disk();
  void make_room();
  // Closes a connection at that time, as the broker's keep-alive check would.
  void hang_up_at(LinkId link, WallMillis at) { hang_ups_.emplace(at, link); }

  SimNode* node() const { return node_.get(); }  // Null while it is down.
  SimControl& api() const { return *api_; }      // REQUIRES: node() is not null.
  bool is_running() const;                       // It is up and not paused.
  bool is_disk_full() const { return is_disk_full_; }
  std::uint32_t run() const { return run_; }  // Counts the starts.
  // Returns what the node's status is made of. REQUIRES: node() is not null.
  broker::NodeFacts facts() const;

  // ---- for World
  void step();
  bool is_busy() const;
  WallMillis next_event() const;
  void skip(Millis time);
  void end_faults();

  World& world;
  const std::string name;
  bool is_edge = false;       // It is not part of the fleet's broker, such as a Pi in a car.
  bool is_kept_down = false;  // Set while the operator does not let the node start again.
  storage::FaultKv disk;
  SimMachine machine;
  SimClusterFile file;
  SimNodeOptions options;
  std::vector<broker::StreamConfig> streams;
  Duration sync_time = Millis{3};  // At most.

 private:
  void start();
  broker::NodeFacts own_facts() const;

  Rng rng_;
  std::unique_ptr<SimControl> api_;
  std::unique_ptr<SimNode> node_;
  std::multimap<WallMillis, LinkId> hang_ups_;
  WallMillis down_until_ = 0;
  Instant paused_until_;
  std::uint32_t run_ = 0;
  bool is_disk_full_ = false;
};

}  // namespace naru::test
