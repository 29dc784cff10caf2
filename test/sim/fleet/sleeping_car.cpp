// test/sim/fleet/sleeping_car.cpp
//
// The feature `sleeping-car`: a car loses its network, which often leaves its connection half-open.
// The backend sends `unlock`, and must find exactly one event that says that it is not arriving. It
// then wakes the car, which must get the command.
#include <nlohmann/json.hpp>

#include "test/sim/fleet/fault_times.hpp"
#include "test/sim/fleet/parts.hpp"
#include "test/sim/fleet/stream_reading.hpp"

namespace naru::test {
namespace {

class SleepingCar final : public Part {
 public:
  explicit SleepingCar(World& world)
      : world_(world),
        rng_(world.rng_for("sleeping car")),
        client_(world.add_client({.id = "sleeper",
                                  .is_persistent = rng_.chance(0.5),
                                  .filters = {"vehicles/sleeper/commands/+"}})) {
    client_.on_message.emplace_back([this](const mqtt::Publish& message) {
      has_arrived_ = has_arrived_ || message.topic.ends_with('/' + command_id());
    });
    plan_night();
  }

  void step() override {
    faults_.step(world_);
    if (world_.wall() < next_at_) return;
    next_at_ = no_event;
    (this->*next_)();
  }
  WallMillis next_event() const override { return next_at_; }
  void calm() override {
    next_at_ = no_event;
    client_.set_network(true);
  }

 private:
  using Action = void (SleepingCar::*)();
  // The broker's timers run only in steps, so the backend waits in several.
  static constexpr WallMillis wait_step = 4'000, event_wait = 20'000;

  void plan(WallMillis pause, Action action) {
    next_ = action;
    next_at_ = world_.is_calm() ? no_event : world_.wall() + pause;
  }
  void plan_night() { plan(minute_ms + rng_.below(6 * day_ms), &SleepingCar::fall_asleep); }
  Bytes command_id() const { return "unlock-" + std::to_string(number_); }
  bool is_undisturbed() const { return is_stored_ && faults_.last() + minute_ms < posted_at_; }

  void fall_asleep() {
    // After an outage, the client's next attempt can be later than the command's expiry.
    if (!client_.is_connected()) return plan_night();
    world_.trace("the sleeper falls asleep");
    client_.set_network(false);
    plan(1 + rng_.below(rng_.chance(0.7) ? 3'000 : hour_ms), &SleepingCar::send_unlock);
  }

  void send_unlock() {
    ++number_;
    posted_at_ = world_.wall();
    has_arrived_ = is_stored_ = false;
    const nlohmann::json body{{"id", command_id()}, {"name", "unlock"}, {"expires_s", 600}};
    world_.call("POST", "/v1/devices/sleeper/commands", body.dump(), [this](const Reply& reply) {
      is_stored_ = reply.status == 201;
      plan(wait_step, &SleepingCar::await_event);
    });
  }

  void await_event() {
    if (world_.wall() < posted_at_ + event_wait) return plan(wait_step, &SleepingCar::await_event);
    read_stream(world_, "commands", [this](const StreamReading& reading) {
      if (reading.is_complete && !world_.is_calm()) check_events(reading);
      client_.set_network(true);
      plan(minute_ms, &SleepingCar::check_arrival);
    });
  }

  void check_events(const StreamReading& reading) {
    std::vector<Bytes> codes;
    for (const ReadRecord& record : reading.records) {
      if (record.key != "sleeper") continue;
      const auto event = nlohmann::json::parse(record.payload);
      if (event.at("id") == command_id() && event.contains("undelivered"))
        codes.push_back(event.at("reason_code").get<Bytes>());
    }
    for (const Bytes& code : codes) world_.count("commands reported as " + code);
    if (codes.size() > 1 || (codes.empty() && is_undisturbed())) {
      world_.fail("the sleeper's " + command_id() + " is reported as undelivered " +
                  std::to_string(codes.size()) + " times");
    }
  }

  void check_arrival() {
    if (!has_arrived_ && is_undisturbed())
      world_.fail("the sleeper has woken up, and lacks " + command_id());
    if (has_arrived_) world_.count("sleeping cars unlocked");
    plan_night();
  }

  World& world_;
  Rng rng_;
  MqttClient& client_;
  FaultTimes faults_;
  Action next_ = nullptr;
  WallMillis next_at_ = no_event, posted_at_ = 0;
  unsigned number_ = 0;
  bool is_stored_ = false, has_arrived_ = false;  // Of the newest command.
};

}  // namespace

// A restore or a wrong clock holds commands, for which the feature `commands` has an operator.
std::unique_ptr<Part> make_sleeping_car(World& world) {
  const bool is_chosen =
      !world.has("wrong-clock") && !world.has("restore") && world.chooses("sleeping-car", 0.4);
  return is_chosen ? std::make_unique<SleepingCar>(world) : nullptr;
}

}  // namespace naru::test
