// test/sim/fleet/commands.cpp
//
// The feature `commands` and its options. This part decides which commands are
// sent and when. It aims them at the moments at which a car starts, stops, or returns from a
// garage. With `refusals`, it aims full disks at those moments too.
#include "test/sim/fleet/command_backend.hpp"
#include "test/sim/fleet/firmware.hpp"
#include "test/sim/fleet/held_commands.hpp"
#include "test/sim/fleet/parts.hpp"

namespace naru::test {
namespace {

class FleetCommands final : public Part {
 public:
  explicit FleetCommands(World& world)
      : world_(world),
        rng_(world.rng_for("commands")),
        has_guards_(world.chooses("guards", 0.8)),
        has_refusals_(!world.is_cluster() && world.chooses("refusals", 0.3)),
        book_(world),
        backend_(book_),
        operator_(book_) {
    const bool resends = rng_.chance(0.3);
    for (Server* const server : world.servers())
      server->options.settings.resends_commands = resends;
    bool needs_job_car = world.chooses("jobs", 0.3);
    for (const auto& car : world.cars()) {
      const MqttClient::Options& client = car->client->options;
      const bool has_jobs =
          client.id == car->id && client.broker == nullptr && std::exchange(needs_job_car, false);
      firmware_.push_back((has_jobs ? make_job_firmware : make_car_firmware)(book_, *car));
      watched_.push_back({*car, book_.targets.back()});
    }
    if (!world.chooses("mapping", 0.25)) return;
    firmware_.push_back(make_mapped_firmware(book_));
    plan_regularly(book_.targets.back());
  }

  void step() override {
    for (const auto& firmware : firmware_) firmware->step();
    backend_.step();
    for (WatchedCar& watched : watched_) aim_at(watched);
    book_.step();
  }

  WallMillis next_event() const override { return book_.next_event(); }

  void on_start(Server& server) override {
    if (server.is_edge) return;
    book_.lag_at_start = book_.clock_lag();
    book_.started_at = world_.wall();
    if (world_.has("restore") || world_.has("wrong-clock")) operator_.on_start();
  }

  // Once all have reconnected, each device must get one more command.
  void calm() override {
    book_.calm_at = world_.wall();
    book_.after(12 * hour_ms, [this] {
      // It outlasts every job that can be ahead of it.
      for (CommandTarget& target : book_.targets) backend_.send(add_command(target, 5 * day_ms));
    });
  }

  std::string unsettled() const override {
    if (const SentCommand* const command = backend_.find_unsettled()) return ' ' + command->name();
    const bool has_work = std::ranges::any_of(firmware_, &Firmware::has_work);
    return has_work ? " firmware" : operator_.has_work() ? " held commands" : "";
  }

 private:
  struct WatchedCar {
    const Car& car;
    CommandTarget& target;
    WallMillis next_change = 0;
    std::size_t reports = 0;
    bool is_reachable = true;
  };

  template <class Value>
  Value one_of(std::initializer_list<Value> values) {
    return values.begin()[rng_.below(values.size())];
  }
  WallMillis some_delay() {
    return rng_.below(one_of<WallMillis>({30, 300, 3'000, 30'000, 5 * minute_ms}));
  }

  void aim_at(WatchedCar& watched) {
    const Car& car = watched.car;
    const WallMillis now = world_.wall(), change = car.next_change();
    if (world_.is_calm()) return;
    if (std::exchange(watched.next_change, change) != change) {
      if (rng_.chance(0.5))
        plan(watched.target, rng_.chance(0.5) ? change - some_delay() : change + some_delay());
      if (has_refusals_ && !car.is_driving() && rng_.chance(0.3)) plan_refusal(watched, change);
    }
    const bool is_reachable = car.client->is_connected() && !car.is_in_garage();
    if (std::exchange(watched.is_reachable, is_reachable) != is_reachable && rng_.chance(0.15))
      plan(watched.target, now + some_delay());
    if (std::exchange(watched.reports, car.reports().size()) != car.reports().size() &&
        rng_.chance(car.is_in_garage() || car.is_driving() ? 0.1 : 0.03))
      plan(watched.target, now + some_delay());
  }

  // The disk is full when the car starts, or until it has left its garage. One command is sent
  // before that, and one after the disk has room again or the node has restarted.
  void plan_refusal(WatchedCar& watched, WallMillis start) {
    Server& server = *world_.servers().front();
    const WallMillis end = start + rng_.below(watched.car.is_in_garage() ? 150'000 : 10'000);
    plan(watched.target, start - 5'000);
    book_.at(start - 3'000, [this, &server] {
      if (!world_.is_calm() && server.is_running()) server.fill_disk();
    });
    book_.at(end, [this, &server] {
      if (server.is_disk_full() && rng_.chance(0.5)) server.stop(Server::Stop::crash, Millis{100});
      server.make_room();
    });
    plan(watched.target, end + 3'000);
  }

  void plan_regularly(CommandTarget& target) {
    book_.after(rng_.below(2 * day_ms), [this, &target] {
      if (world_.is_calm()) return;
      plan(target, world_.wall());
      if (rng_.chance(0.5)) plan(target, world_.wall() + rng_.below(10'000));
      plan_regularly(target);
    });
  }

  void plan(CommandTarget& target, WallMillis time) {
    book_.at(time, [this, &target] {
      if (world_.is_calm()) return;
      SentCommand& command = add_command(
          target, one_of<WallMillis>({2'000, minute_ms, 10 * minute_ms, day_ms, 3 * day_ms}));
      command.has_group = rng_.chance(0.3);
      if (has_guards_ && target.car != nullptr && rng_.chance(0.6)) command.guard = some_guard();
      backend_.send(command);
      if (rng_.chance(0.25))
        book_.after(some_delay(), [this, &command] { backend_.cancel(command); });
      if (rng_.chance(0.2)) plan(target, world_.wall() + some_delay());
    });
  }

  SentCommand& add_command(CommandTarget& target, WallMillis lifetime) {
    return book_.commands.emplace_back(
        SentCommand{'c' + std::to_string(book_.commands.size()), target, lifetime});
  }

  // A parked car reports every few hours, and a driving one every minute or so.
  SpeedGuard some_guard() {
    SpeedGuard guard{.wants_stop = rng_.chance(0.8), .waits = rng_.chance(0.4)};
    if (guard.waits && rng_.chance(0.4)) {
      guard.max_age_s = guard.wants_stop ? 86'400 : 150;
      guard.for_s = 1 + rng_.below(guard.max_age_s);
    } else if (rng_.chance(0.3)) {
      guard.names_age = false;
    } else if (!guard.waits && rng_.chance(0.2)) {
      guard.max_age_s = 0;
    } else {
      guard.max_age_s = one_of<std::uint64_t>({2, 10, 600, 86'400});
    }
    return guard;
  }

  World& world_;
  Rng rng_;
  const bool has_guards_, has_refusals_;
  CommandBook book_;
  CommandBackend backend_;
  HoldOperator operator_;
  std::vector<std::unique_ptr<Firmware>> firmware_;
  std::vector<WatchedCar> watched_;
};

}  // namespace

std::unique_ptr<Part> make_commands(World& world) {
  return world.chooses("commands", 0.7) ? std::make_unique<FleetCommands>(world) : nullptr;
}

}  // namespace naru::test
