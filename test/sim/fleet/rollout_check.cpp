// test/sim/fleet/rollout_check.cpp
//
// The feature `rollouts`: six units get firmware in three stages from the real CampaignRunner. With
// `bad-firmware`, a unit crashes after its installation. The operator pauses at random, resumes a
// good version, and cancels a bad one once it has halted. The checks go by the units' true state:
//
//   - A unit gets the file only if each earlier stage has had a working unit for the whole soak.
//   - It installs only while it has stood within the guard's age, and no pause is in force.
//   - A good version reaches every unit, and a bad one halts.
#include <nlohmann/json.hpp>

#include "broker/fleet/firmware/lane_firmware.hpp"
#include "test/sim/fleet/parts.hpp"

namespace naru::test {
namespace {

constexpr std::size_t unit_count = 6, units_per_stage = 2;
constexpr WallMillis rollout_soak = 5 * hour_ms, rollout_guard_age = minute_ms;
constexpr Millis rollout_visit{1'500};  // The runner counts once a second.
constexpr const char* rollout_path = "/v1/campaigns/r";

struct Unit {
  MqttClient& client;
  std::size_t stage = 0;
  bool is_parked = true, has_command = false, has_file = false;
  WallMillis parked_until = no_event, installed_at = no_event;
  std::vector<WallMillis> asked_at{};  // By the token of a request.
};

class RolloutCheck final : public Part {
 public:
  explicit RolloutCheck(World& world)
      : world_(world),
        rng_(world.rng_for("rollouts")),
        is_bad_(world.chooses("bad-firmware", 0.4)) {
    broker::RuleText rule;
    rule.name = "unit-state";
    rule.stream = broker::state_stream;
    rule.from = {"units/+"};
    rule.key = "${topic[1]}";
    for (Server* const server : world.servers()) {
      server->options.rules.push_back(broker::make_rule(rule).value());
      server->options.settings.fleet.firmware_url = "https://broker";
    }
    for (std::size_t i = 0; i < unit_count; ++i) add_unit(i);
    visit_at_ = world.wall() + rng_.below(day_ms);
  }

  void step() override {
    if (world_.wall() >= visit_at_) visit();
    if (!is_busy()) return;
    for (Server* const server : world_.servers()) {
      if (server->is_running()) server->api().run_campaigns();
    }
  }
  // The visits, which also restore the network, end with the rollout.
  void calm() override {
    for (Unit& unit : units_) unit.client.set_network(true);
  }
  bool is_busy() const override { return world_.now() < busy_until_; }
  WallMillis next_event() const override { return visit_at_; }
  std::string unsettled() const override { return visit_at_ == no_event ? "" : " the rollout"; }

  void check() override {
    for (const Unit& unit : units_) {
      if (!is_bad_ && unit.installed_at == no_event)
        world_.fail(unit.client.options.id + " has not got the good firmware");
    }
  }

 private:
  void add_unit(std::size_t number) {
    const Bytes id = "unit" + std::to_string(number);
    MqttClient& client = world_.add_client({.id = id,
                                            .is_persistent = rng_.chance(0.5),
                                            .filters = {"vehicles/" + id + "/commands/+"},
                                            .wire = world_.wire_quality(),
                                            .claims_age = true});
    Unit& unit = units_.emplace_back(Unit{client, number / units_per_stage});
    client.on_message.emplace_back([this, &unit](const mqtt::Publish& message) {
      if (message.topic.starts_with("$firmware/"))
        return on_response(unit, nlohmann::json::parse(message.payload));
      unit.has_command = true;
      go_on(unit);
    });
  }

  void visit() {
    busy_until_ = world_.now() + rollout_visit;
    visit_at_ = world_.wall() + hour_ms + rng_.below(6 * hour_ms);
    for (Unit& unit : units_) {
      unit.client.set_network(world_.is_calm() || rng_.chance(0.8));
      if (unit.is_parked) unit.parked_until = world_.wall();
      unit.is_parked = rng_.chance(0.6);
      if (!unit.client.has_network() || unit.client.has_unanswered()) continue;
      report(unit);
      go_on(unit);
    }
    operate();
  }

  void report(Unit& unit) const {
    const bool is_new = unit.installed_at != no_event;
    const nlohmann::json values{{"speed", unit.is_parked ? 0 : 50},
                                {"version", is_new ? 2 : 1},
                                {"crashed", is_new && is_bad_}};
    unit.client.publish({.topic = "units/" + unit.client.options.id,
                         .payload = values.dump(),
                         .made_at = world_.wall()});
  }

  // It repeats its present step, since any message can be lost or refused.
  void go_on(Unit& unit) {
    if (!unit.has_command) return;
    const Bytes& id = unit.client.options.id;
    const bool is_done = unit.installed_at != no_event;
    const nlohmann::json reply{{"state", is_done ? "succeeded" : "accepted"}};
    unit.client.publish({"vehicles/" + id + "/commands/campaign-r/reply", reply.dump()});
    if (is_done) return;
    const nlohmann::json request{{"id", "campaign-r"},
                                 {"step", unit.has_file ? "install" : "download"},
                                 {"token", std::to_string(unit.asked_at.size())}};
    unit.asked_at.push_back(world_.wall());
    unit.client.publish({"$firmware/" + id + "/request", request.dump()});
  }

  void on_response(Unit& unit, const nlohmann::json& response) {
    const WallMillis asked_at = unit.asked_at.at(std::stoul(response.at("token").get<Bytes>()));
    if (response.at("answer") != "go" || unit.installed_at != no_event) return;
    const Bytes& id = unit.client.options.id;
    if (asked_at > paused_since_) world_.fail(id + " may go on while its rollout is paused");
    if (response.at("step") == "download") return download(unit, response.at("url").get<Bytes>());
    if (world_.wall() > asked_at + 5'000) return;  // The protocol forbids so late a start.
    if (!unit.is_parked && asked_at > unit.parked_until + rollout_guard_age)
      world_.fail(id + " installs while it drives");
    world_.count("firmware installed");
    unit.installed_at = world_.wall();
    go_on(unit);
    report(unit);
  }

  void download(Unit& unit, const Bytes& url) {
    const Bytes ticket = url.substr(url.rfind('/') + 1);
    const cluster::LaneId lane = broker::lane_of_ticket(ticket).value_or(0);
    for (Server* const server : world_.servers()) {
      if (!server->is_running()) continue;
      broker::ShardCore& core = server->node()->shard(lane % server->node()->shards());
      if (core.tenure(lane) != 0 && core.firmware().redeem(core.lanes().lane(lane), ticket))
        unit.has_file = true;
    }
    for (std::size_t stage = 0; stage < unit.stage && unit.has_file; ++stage) {
      const auto has_soaked = [&](const Unit& other) {
        return other.stage == stage && !is_bad_ &&
               other.installed_at <= world_.wall() - rollout_soak;
      };
      if (std::ranges::none_of(units_, has_soaked))
        world_.fail(unit.client.options.id + " gets the file before its stage is open");
    }
    if (unit.has_file && rng_.chance(0.5)) go_on(unit);
  }

  // The runner needs no catalogue, so the campaign has the command that `firmware` would make.
  Bytes request_body() const {
    nlohmann::json body = nlohmann::json::parse(R"({
      "id": "r", "stages": [2, 4, "100%"], "healthy": "version = 2 and not crashed",
      "report_within_s": 2592000,
      "command": {"name": "naru-firmware", "expires_s": 5184000,
                  "guard": {"condition": "speed = 0", "max_age_s": 60, "wait": true}}})");
    body["soak_s"] = rollout_soak / 1000;
    body["command"]["payload"] =
        nlohmann::json::parse(broker::firmware_payload({"unit", "2", 1, Bytes(64, '0')}));
    for (const Unit& unit : units_) body["devices"].push_back(unit.client.options.id);
    return body.dump();
  }

  void operate() {
    if (std::exchange(is_asking_, true)) return;
    world_.call("POST", "/v1/campaigns", request_body(), [this](const Reply& reply) {
      if (reply.status == 200) return act_on(nlohmann::json::parse(reply.body));
      is_asking_ = false;
    });
  }

  void act_on(const nlohmann::json& campaign) {
    world_.trace("the rollout is ", campaign.at("state"), campaign.at("rollout"));
    const bool is_paused = campaign.at("state") == "paused";
    const bool has_halted =
        is_paused && campaign.at("rollout").at("reason") != "an operator has paused it";
    const auto done = [this](const Reply& /*reply*/) { is_asking_ = false; };
    if (!campaign.at("ended_at").is_null()) {
      if (is_bad_ && campaign.at("state") != "cancelled")
        world_.fail("bad firmware has not halted");
      world_.count(is_bad_ ? "rollouts halted" : "rollouts completed");
      visit_at_ = no_event;
    } else if (has_halted && is_bad_) {
      world_.call("DELETE", rollout_path, {}, done);
    } else if (is_paused) {
      paused_since_ = no_event;
      world_.call("POST", Bytes{rollout_path} + "/resume", {}, done);
    } else if (!world_.is_calm() && rng_.chance(0.15)) {
      world_.call("POST", Bytes{rollout_path} + "/pause", {}, [this](const Reply& reply) {
        if (reply.status == 200) paused_since_ = world_.wall();
        is_asking_ = false;
      });
    } else {
      is_asking_ = false;
    }
  }

  World& world_;
  Rng rng_;
  const bool is_bad_;
  std::deque<Unit> units_;
  WallMillis visit_at_ = no_event, paused_since_ = no_event;
  Instant busy_until_;
  bool is_asking_ = false;
};

}  // namespace

// A restore and a wrong clock hold commands, and the operator of those knows only the cars' ones.
std::unique_ptr<Part> make_rollouts(World& world) {
  const bool is_possible = !world.has("restore") && !world.has("wrong-clock");
  return is_possible && world.chooses("rollouts", 0.3) ? std::make_unique<RolloutCheck>(world)
                                                       : nullptr;
}

}  // namespace naru::test
