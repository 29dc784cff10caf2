// test/sim/fleet/machine_faults.cpp
//
// Stops, crashes, power losses, pauses and full disks of the fleet's broker. Their chances are per
// step, so they fall into the moments in which something happens.
#include "test/sim/fleet/parts.hpp"

namespace naru::test {
namespace {

class MachineFaults final : public Part {
 public:
  explicit MachineFaults(World& world) : world_(world), rng_(world.rng_for("machine faults")) {
    // The election after a fault costs as much as a week, so a cluster has few.
    const double rate = world.is_cluster() ? 0.0005 : rng_.chance(0.3) ? 0.004 : 0.001;
    if (world.chooses("crashes", 0.7)) crash_ = rate;
    if (world.chooses("pauses", 0.3)) pause_ = rate / 2;
    if (world.chooses("full-disks", 0.3)) full_ = rate / 2;
  }

  void step() override {
    if (world_.wall() >= room_at_) make_room();
    Server& server = world_.any_server(rng_);
    if (world_.is_calm() || !server.is_running()) return;
    if (rng_.chance(crash_)) {
      server.stop(some_stop(), some_time());
    } else if (rng_.chance(pause_)) {
      server.pause(Millis{rng_.below(8'000)});
    } else if (room_at_ == no_event && rng_.chance(full_)) {
      room_at_ = world_.wall() + static_cast<WallMillis>(some_time().count());
      server.fill_disk();
    }
  }

  WallMillis next_event() const override { return room_at_; }

 private:
  Server::Stop some_stop() {
    if (!world_.is_cluster() && rng_.chance(0.2)) return Server::Stop::clean;
    return rng_.chance(0.5) ? Server::Stop::crash : Server::Stop::power_loss;
  }

  // Most faults end within seconds, and some wait for an operator. A cluster without a majority is
  // never idle, so a second fault is short.
  Millis some_time() {
    const bool is_second = std::ranges::any_of(world_.servers(), [](const Server* server) {
      return server->node() == nullptr || server->is_disk_full();
    });
    return Millis{rng_.below(!is_second && rng_.chance(0.2) ? 12 * hour_ms : 8'000)};
  }

  void make_room() {
    room_at_ = no_event;
    for (Server* const server : world_.servers()) server->make_room();
  }

  World& world_;
  Rng rng_;
  double crash_ = 0, pause_ = 0, full_ = 0;
  WallMillis room_at_ = no_event;
};

}  // namespace

std::unique_ptr<Part> make_machine_faults(World& world) {
  return std::make_unique<MachineFaults>(world);
}

}  // namespace naru::test
