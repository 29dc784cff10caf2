// test/sim/fleet/bridged_pi.cpp
//
// A Pi in the first car, as deploy/guide/pi-in-a-car.md has it. One or two cars report to the Pi,
// whose bridge has a bad link to the fleet's broker. The Pi loses power, and its queue can
// overflow.
#include "broker/config/bridge_setup.hpp"
#include "broker/config/config_file.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "test/sim/fleet/parts.hpp"
#include "test/sim/fleet/sim_bridge.hpp"

namespace naru::test {
namespace {

// The guide's configuration, without TLS. The client id and the devices follow.
constexpr std::string_view pi_configuration = R"(profile pi
upgrade_outgoing_qos true

connection centre
address centre.example:1883
bridge_protocol_version mqttv50
notifications_local_only true
topic vehicles/+/telemetry out 1
topic vehicles/+/commands/+ in 1
topic vehicles/+/commands/+/reply out 1
topic $state/+/# both 1
)";

std::vector<Car*> choose_bridged_cars(World& world) {
  std::vector<Car*> cars{world.cars()[0].get()};
  if (world.rng_for("bridged cars").chance(0.4)) cars.push_back(world.cars()[1].get());
  return cars;
}

class BridgedPi final : public Part {
 public:
  explicit BridgedPi(World& world)
      : world_(world),
        rng_(world.rng_for("bridge")),
        pi_(world.add_edge("pi")),
        cars_(choose_bridged_cars(world)),
        check_(world, cars_) {
    configure(rng_.chance(0.5) ? cars_[0]->id : "pi1");
    for (Car* const car : cars_) {
      car->client->options.broker = &pi_;
      car->client->options.wire = {Millis{2}};
      car->client->on_connected.emplace_back([this](bool) { bridge_->await_survey(); });
    }
    set_listening(false);
    if (world.chooses("bad-uplink", 0.8)) {
      uplink_.wire = {Millis{rng_.chance(0.2) ? 600 : 50}, 0.02};
      uplink_.stall = 0.02;
      outage_at_ = world.wall() + rng_.below(outage_interval_max);
    }
    if (world.chooses("pi-power-cuts", 0.6)) power_cut_ = 0.004;
    has_clock_battery_ = power_cut_ == 0 || !world.chooses("pi-wrong-clock", 0.6);
  }

  void on_start(Server& server) override {
    if (&server != &pi_) return;
    broker::BridgeSettings settings =
        bridge_settings(config_, config_.bridges[0], pi_.node()->shard(0).settings().node);
    settings.planted = world_.options().planted_in_bridge;
    if (const broker::Session* const session = find_session()) {
      for (const broker::FilterView row : session->filters)
        settings.kept_filters.emplace_back(row.filter);
    }
    bridge_ = std::make_unique<SimBridge>(pi_, std::move(settings), uplink_, check_, rng_.fork());
  }

  void on_stop(Server& server) override {
    if (&server != &pi_) return;
    earlier_drops_ += count_drops();
    bridge_->lose_link();
    bridge_.reset();
    check_.on_link_end();
    set_listening(false);
  }

  void step() override {
    follow_coverage();
    check_.step();
    if (!bridge_) return;
    bridge_->step();
    if (uplink_.has_network && world_.wall() >= ntp_at_) reach_ntp();
    // narud opens its listeners once the bridge's session exists.
    if (!is_listening_ && bridge_->is_prepared()) set_listening(true);
    if (!world_.is_calm() && power_cut_ != 0) cut_power_by_chance();
  }

  bool is_busy() const override { return bridge_ && bridge_->is_busy(); }

  WallMillis next_event() const override {
    return std::min({outage_at_, check_.next_event(), bridge_ ? bridge_->next_event() : no_event});
  }

  void add_facts(const Server& server, broker::NodeFacts& facts) const override {
    if (&server != &pi_ || !bridge_) return;
    const broker::BridgeFacts own = bridge_->facts();
    facts.bridges.push_back({own.name, own.address, own.local_client_id, own.connected, own.state,
                             own.counters.sent, own.counters.received, own.counters.dropped,
                             own.counters.repeated});
  }

  void calm() override {
    outage_at_ = no_event;
    is_in_outage_ = false;
    if (ntp_at_ != no_event) ntp_at_ = 0;
  }

  std::string unsettled() const override {
    if (!bridge_ || !bridge_->is_connected()) return " the bridge is down";
    const broker::Session* const session = find_session();
    if (session == nullptr || session->queue.stored() != 0) return " the Pi's queue";
    return check_.has_read_all() ? "" : " the reader of the bridged reports";
  }

  void check() override { check_.check(earlier_drops_ + count_drops()); }

 private:
  static constexpr WallMillis outage_interval_max = 8 * day_ms;

  // With a car's id, the bridge is that device itself, and the gateway only of the other car.
  void configure(const Bytes& id) {
    std::string text, acl = "user " + id + "\ntopic write $gateway/" + id + "/#\n";
    if (world_.chooses("pi-queue-limit", 0.3)) {
      text += "max_queued_messages " + std::to_string(2 + rng_.below(8)) + '\n';
      text += rng_.chance(0.5) ? "queue_drop oldest\n" : "queue_drop newest\n";
    }
    text += Bytes{pi_configuration} + "remote_clientid " + id + "\nremote_username " + id + '\n';
    for (const Car* const car : cars_) {
      if (car->id == id) continue;
      text += "bridge_device " + car->id + '\n';
      acl += "topic write $gateway/" + car->id + "/#\n";
    }
    for (Server* const server : world_.servers()) server->options.acl += acl;
    broker::ConfigOutcome parsed = broker::parse_config({"car.conf", text});
    NARU_CHECK(parsed.ok());
    config_ = std::move(parsed.config);
    broker::ShardSettings& settings = pi_.options.settings;
    static_cast<broker::DeliverySettings&>(settings) = delivery_settings(config_);
    settings.max_queued_messages = config_.max_queued_messages;
    settings.drop_oldest = config_.queue_drop == broker::QueueDrop::oldest;
    settings.bridge_clients = bridge_clients(config_.bridges);
    settings.bridged_states = bridged_states(config_);
    settings.loop_salt = loop_salt(config_);
  }

  void set_listening(bool is_listening) {
    is_listening_ = is_listening;
    for (Car* const car : cars_) car->client->set_network(is_listening);
  }

  void follow_coverage() {
    if (world_.wall() >= outage_at_) {
      is_in_outage_ = !is_in_outage_;
      const WallMillis outage_max = rng_.chance(0.3) ? 3 * day_ms : 6 * hour_ms;
      outage_at_ = world_.wall() + rng_.below(is_in_outage_ ? outage_max : outage_interval_max);
    }
    const bool has_network = !is_in_outage_ && !cars_[0]->is_in_garage();
    if (std::exchange(uplink_.has_network, has_network) == has_network) return;
    world_.trace("the Pi ", has_network ? "has" : "loses", " its network");
    if (has_network) return;
    world_.count("outages of the bridge");
    if (bridge_) bridge_->lose_link();
  }

  // The chance is highest while the Pi is storing a report.
  void cut_power_by_chance() {
    const bool is_storing =
        std::ranges::any_of(cars_, [](const Car* car) { return car->client->has_unanswered(); });
    if (!rng_.chance(is_storing ? 2 * power_cut_ : check_.awaits_answer() ? power_cut_ / 2 : 0))
      return;
    const WallMillis downtime = rng_.below(rng_.chance(0.4) ? 12 * hour_ms : minute_ms);
    const bool loses_power = rng_.chance(0.8);
    pi_.stop(loses_power ? Server::Stop::power_loss : Server::Stop::crash, Millis{downtime});
    if (loses_power && !has_clock_battery_) stop_clock(downtime);
  }

  // The Pi boots with the time that it last saved, or in 1970.
  void stop_clock(WallMillis downtime) {
    std::int64_t& ahead = pi_.options.clock.wall_ahead;
    const auto in_1970 = -static_cast<std::int64_t>(world_.wall() - day_ms);
    ahead -= static_cast<std::int64_t>(downtime + rng_.below(hour_ms));
    if (ahead < in_1970 || rng_.chance(0.2)) ahead = in_1970;
    pi_.machine.is_clock_synchronized = false;
    ntp_at_ = world_.wall() + downtime + rng_.below(rng_.chance(0.5) ? 4 * day_ms : minute_ms);
    world_.trace("the Pi's clock will be ", -ahead, " ms behind");
    world_.count("boots of the Pi with a wrong clock");
  }

  void reach_ntp() {
    world_.trace("NTP sets the Pi's clock");
    ntp_at_ = no_event;
    pi_.node()->jump_clocks({}, 0);
    pi_.options.clock.wall_ahead = 0;
    pi_.machine.is_clock_synchronized = true;
  }

  const broker::Session* find_session() const {
    const Bytes& id = pi_.options.settings.bridge_clients[0];
    const broker::LaneId lane = cluster::lane_of(id);
    const broker::Client* const client = pi_.node()->home_of(lane).lane(lane).find_client(id);
    return client != nullptr ? client->session.get() : nullptr;
  }

  // Returns the drops from the bridge's full queue in this run, as the Pi's metrics count them.
  std::uint64_t count_drops() const {
    std::uint64_t drops = 0;
    for (std::uint16_t number = 0; number < pi_.node()->shards(); ++number) {
      broker::ShardCore& shard = pi_.node()->shard(number);
      drops +=
          shard.counters().dropped_queue_full - shard.lanes().parts().queues.dropped_for_clients();
    }
    return drops;
  }

  World& world_;
  Rng rng_;
  Server& pi_;
  const std::vector<Car*> cars_;
  BridgeCheck check_;
  broker::Config config_;
  SimUplink uplink_;
  std::unique_ptr<SimBridge> bridge_;  // Null while the Pi is down.
  double power_cut_ = 0;
  WallMillis outage_at_ = no_event;  // When the next outage begins, or this one ends.
  WallMillis ntp_at_ = no_event;     // Set while the clock is wrong.
  bool has_clock_battery_ = true;
  bool is_in_outage_ = false, is_listening_ = false;
  std::uint64_t earlier_drops_ = 0;
};

}  // namespace

std::unique_ptr<Part> make_bridged_pi(World& world) {
  return world.chooses("bridge", 0.4) ? std::make_unique<BridgedPi>(world) : nullptr;
}

}  // namespace naru::test
