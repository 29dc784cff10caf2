// test/sim/fleet/slow_tracker.cpp
//
// The feature `slow-tracker`: a tracker's clock is behind by up to three days, and is now and then
// set back or forward. Under a state rule without `time`, its state must still follow its reports.
#include <nlohmann/json.hpp>

#include "test/sim/fleet/fault_times.hpp"
#include "test/sim/fleet/parts.hpp"

namespace naru::test {
namespace {

class SlowTracker final : public Part {
 public:
  explicit SlowTracker(World& world)
      : world_(world),
        rng_(world.rng_for("slow tracker")),
        client_(world.add_client({.id = "slow1", .wire = world.wire_quality()})) {
    broker::RuleText rule;
    rule.name = "slow-state";
    rule.stream = broker::state_stream;
    rule.from = {"slow/+"};
    rule.key = "${topic[1]}";
    for (Server* const server : world.servers())
      server->options.rules.push_back(broker::make_rule(rule).value());
    report_at_ = world.wall() + rng_.below(day_ms);
  }

  void step() override {
    faults_.step(world_);
    if (world_.wall() >= report_at_) report();
  }
  WallMillis next_event() const override { return report_at_; }
  void calm() override { report_at_ = no_event; }

 private:
  // After a change of the clock, the state may miss one report. The check allows for two.
  static constexpr unsigned reports_to_follow = 3;
  static constexpr WallMillis answer_time_max = 900;

  void report() {
    const WallMillis now = world_.wall();
    report_at_ = now + 10'000 + rng_.below(rng_.chance(0.75) ? minute_ms : 4 * day_ms);
    if (client_.has_unanswered()) return;
    if (rng_.chance(0.2)) {
      lag_ = rng_.below(rng_.chance(0.5) ? 10 * minute_ms : 3 * day_ms);
      live_reports_ = 0;
    }
    const nlohmann::json values{{"number", ++number_}, {"ts", now - lag_}};
    world_.trace("the slow tracker reports ", values, ", ", lag_, " ms behind");
    const auto on_answer = [this, now](bool is_accepted) {
      const bool is_live = is_accepted && world_.wall() <= now + answer_time_max;
      if (faults_.last() >= std::exchange(reported_at_, now)) live_reports_ = 0;
      live_reports_ = is_live ? live_reports_ + 1 : 0;
      if (live_reports_ >= reports_to_follow) look();
    };
    client_.publish({.topic = "slow/slow1", .payload = values.dump(), .on_answer = on_answer});
  }

  void look() {
    const auto check = [this, number = number_, since = reported_at_](const Reply& reply) {
      if (reply.status == 0 || reply.status >= 500 || faults_.last() >= since) return;
      world_.count("states of a slow tracker checked");
      const nlohmann::json::json_pointer field{"/reported/number"};
      if (nlohmann::json::parse(reply.body).value(field, 0u) < number)
        world_.fail("slow1's state lacks its report " + std::to_string(number) + ": " + reply.body);
    };
    world_.call("GET", "/v1/devices/slow1/state", {}, check);
  }

  World& world_;
  Rng rng_;
  MqttClient& client_;
  FaultTimes faults_;
  WallMillis report_at_ = no_event, reported_at_ = 0, lag_ = 0;
  unsigned number_ = 0;
  unsigned live_reports_ = 0;  // In a row, with one clock and without a fault.
};

}  // namespace

// To a broker whose own clock is slow, the tracker's can be ahead.
std::unique_ptr<Part> make_slow_tracker(World& world) {
  const bool is_chosen = !world.has("wrong-clock") && world.chooses("slow-tracker", 0.3);
  return is_chosen ? std::make_unique<SlowTracker>(world) : nullptr;
}

}  // namespace naru::test
