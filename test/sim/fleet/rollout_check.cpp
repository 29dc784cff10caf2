// test/sim/fleet/rollout_check.cpp
//
// The feature `rollouts`: six units get firmware in three stages from the real CampaignRunner. Some
// units sleep for days, have the version already, or have wrong clocks. The checks go by the units'
// true state:
//
//   - A stage opens only after a unit of the stage before has installed, and worked for the whole
//     soak. So a bad file never passes the first stage. With a list, the stages keep its order.
//   - A unit installs only if it has satisfied the guard within the guard's age.
//   - No request gets `go` during a pause, or after a cancellation.
//   - A good file reaches every unit, and a bad one halts. With `match`, sleeping units do not
//     block a stage: they wake up only after another unit has installed.
//   - Without `healthy`, no clock makes a good file halt.
#include <ranges>

#include <nlohmann/json.hpp>

#include "broker/fleet/firmware/firmware_messages.hpp"
#include "test/sim/fleet/fault_times.hpp"
#include "test/sim/fleet/parts.hpp"
#include "test/sim/fleet/rollout_operator.hpp"
#include "test/sim/fleet/rollout_unit.hpp"

namespace naru::test {
namespace {

constexpr std::size_t unit_count = 6, units_per_stage = 2;
// With these bounds, more units need the file than a stage takes, and one of them stays awake.
constexpr std::size_t current_units_max = 3, sleeping_units_max = 2;
constexpr WallMillis rollout_soak = 5 * hour_ms, rollout_guard_age = minute_ms;
constexpr Millis rollout_visit{1'200};    // The runner counts once a second.
constexpr unsigned visits_after_end = 3;  // In these, units ask about a cancelled command.

// What the seed has chosen.
struct RolloutChoices {
  explicit RolloutChoices(World& world)
      : by_match(world.chooses("rollout-match", 0.5)),
        has_healthy(world.chooses("rollout-healthy", 0.5)),
        has_guard(world.chooses("rollout-guard", 0.6)),
        guard_for(has_guard && world.chooses("rollout-guard-for", 0.4) ? unit_parking_time : 0),
        cancels_early(world.chooses("rollout-cancelled", 0.2)) {
    if (!world.chooses("bad-firmware", 0.5)) return;
    // Without `healthy`, the broker does not read `crashed`.
    const FileEffect crash = has_healthy ? FileEffect::reports_crash : FileEffect::stops_reporting;
    effect = world.chooses("fallback", 0.5) ? FileEffect::falls_back : crash;
  }
  bool is_bad() const { return effect != FileEffect::works; }

  bool by_match, has_healthy, has_guard;
  WallMillis guard_for;
  bool cancels_early;
  FileEffect effect = FileEffect::works;
};

Bytes unit_id(std::size_t place) { return "unit" + std::to_string(place); }

// The runner needs no catalogue, so the campaign has the command that `firmware` would make.
Bytes rollout_request(const RolloutChoices& choices) {
  nlohmann::json body = nlohmann::json::parse(R"({"id": "r", "stages": [2, 4, "100%"],
      "command": {"name": "naru-firmware", "expires_s": 5184000}})");
  body["soak_s"] = rollout_soak / 1000;
  // Only a unit that has stopped reporting may become `silent`.
  body["report_within_s"] =
      (choices.effect == FileEffect::stops_reporting ? day_ms : 30 * day_ms) / 1000;
  if (choices.has_healthy)
    body["healthy"] = "firmware = '" + Bytes{new_unit_version} + "' and not crashed";
  if (choices.by_match) body["match"] = "unit*";
  for (std::size_t place = 0; place < unit_count && !choices.by_match; ++place)
    body["devices"].push_back(unit_id(place));
  nlohmann::json& command = body["command"];
  command["payload"] = nlohmann::json::parse(
      broker::firmware_payload({"unit", new_unit_version, 1, Bytes(64, '0')}));
  if (choices.has_guard) {
    command["guard"] = {
        {"condition", "speed = 0"}, {"max_age_s", rollout_guard_age / 1000}, {"wait", true}};
  }
  if (choices.guard_for != 0) command["guard"]["for_s"] = choices.guard_for / 1000;
  return body.dump();
}

class RolloutCheck final : public Part {
 public:
  explicit RolloutCheck(World& world)
      : world_(world),
        rng_(world.rng_for("rollouts")),
        choices_(world),
        operator_(world, {rollout_request(choices_), choices_.is_bad(), choices_.cancels_early}) {
    broker::RuleText rule;
    rule.name = "unit-state";
    rule.stream = broker::state_stream;
    rule.from = {"units/+"};
    rule.key = "${topic[1]}";
    for (Server* const server : world.servers()) {
      server->options.rules.push_back(broker::make_rule(rule).value());
      server->options.settings.fleet.firmware_url = "https://broker";
    }
    add_units();
    operator_.on_campaign = std::bind_front(&RolloutCheck::check_campaign, this);
    visit_at_ = world.wall() + rng_.below(day_ms);
  }

  void step() override {
    faults_.step(world_);
    if (world_.wall() >= follow_up_at_) follow_up();
    if (world_.wall() >= visit_at_) visit();
    if (!is_busy()) return;
    for (Server* const server : world_.servers()) {
      if (server->is_running()) server->api().run_campaigns();
    }
  }
  void calm() override {
    if (visit_at_ == no_event) std::ranges::for_each(units_, &RolloutUnit::connect);
  }
  bool is_busy() const override { return world_.now() < busy_until_; }
  WallMillis next_event() const override { return std::min(visit_at_, follow_up_at_); }
  std::string unsettled() const override { return visit_at_ == no_event ? "" : " the rollout"; }

  void check() override {
    if (operator_.has_tried_to_cancel()) return;
    for (const RolloutUnit& unit : units_) {
      if (!unit.options.is_current && !unit.has_installed())
        world_.fail(unit.options.id + " has not got the good firmware");
    }
  }

 private:
  void add_units() {
    const double current = world_.chooses("current-units", 0.6) ? 0.4 : 0;
    const double sleeping = world_.chooses("sleeping-units", 0.5) ? 0.5 : 0;
    const bool are_hasty = world_.chooses("hasty-units", 0);
    std::size_t currents = 0, sleepers = 0;
    for (std::size_t place = 0; place < unit_count; ++place) {
      const bool is_current = currents < current_units_max && rng_.chance(current);
      const bool is_sleeper = sleepers < sleeping_units_max && rng_.chance(sleeping);
      RolloutUnit& unit =
          units_.emplace_back(world_, RolloutUnit::Options{.id = unit_id(place),
                                                           .effect = choices_.effect,
                                                           .is_current = is_current,
                                                           .is_sleeper = is_sleeper,
                                                           .must_pass_guard = choices_.has_guard,
                                                           .is_hasty = are_hasty});
      unit.on_go = [this, &unit](WallMillis asked_at) { check_go(unit, asked_at); };
      unit.on_download = [this, place] { check_list_order(place); };
      unit.on_install = [this, &unit](WallMillis asked_at) { check_installation(unit, asked_at); };
      currents += is_current;
      sleepers += is_sleeper;
    }
  }

  void visit() {
    if (operator_.has_ended() &&
        (!operator_.has_tried_to_cancel() || ++late_visits_ > visits_after_end)) {
      visit_at_ = no_event;
      std::ranges::for_each(units_, &RolloutUnit::connect);
      return;
    }
    visit_at_ = world_.wall() + hour_ms + rng_.below(6 * hour_ms);
    if (choices_.guard_for != 0) follow_up_at_ = world_.wall() + choices_.guard_for + 5'000;
    const bool may_wake = !choices_.by_match || !installed_at_.empty();
    for (RolloutUnit& unit : units_) unit.visit(may_wake);
    // `match` selects only known devices, and the default health needs an earlier `firmware`.
    if (operator_.has_ended() || !std::ranges::all_of(units_, &RolloutUnit::has_reported)) return;
    busy_until_ = world_.now() + rollout_visit;
    operator_.visit();
  }

  void follow_up() {
    follow_up_at_ = no_event;
    std::ranges::for_each(units_, &RolloutUnit::follow_up);
  }

  // ---- checks

  void check_go(const RolloutUnit& unit, WallMillis asked_at) {
    if (asked_at > operator_.cancelled_at())
      world_.fail(unit.options.id + " may go on after its rollout was cancelled");
    if (asked_at > operator_.paused_since())
      world_.fail(unit.options.id + " may go on while its rollout is paused");
  }

  // Returns the earliest stage that a list can give to this place, counted from 0. Each current
  // unit before the place can have left its own place to a later unit.
  std::size_t earliest_stage(std::size_t place) const {
    const auto needs_file = [](const RolloutUnit& unit) { return !unit.options.is_current; };
    const auto before = std::ranges::count_if(units_ | std::views::take(place), needs_file);
    return static_cast<std::size_t>(before) / units_per_stage;
  }

  void check_list_order(std::size_t place) {
    if (choices_.by_match) return;
    for (std::size_t stage = 0; stage < earliest_stage(place); ++stage) {
      const auto has_soaked = [&](std::size_t other) {
        return earliest_stage(other) <= stage && stage <= other / units_per_stage &&
               !choices_.is_bad() && units_[other].installed_at() <= world_.wall() - rollout_soak;
      };
      if (std::ranges::none_of(std::views::iota(std::size_t{0}, unit_count), has_soaked))
        world_.fail(unit_id(place) + " gets the file before its stage is open");
    }
  }

  // Returns the most stages that can be open now. Each further stage needs an installation that
  // began after the stage before had opened, and that has worked for the whole soak.
  std::size_t open_stages_max() const {
    if (choices_.is_bad()) return 1;
    std::size_t stages = 1;
    WallMillis opened_at = 0;
    for (const WallMillis at : installed_at_) {
      if (at < opened_at || at + rollout_soak > world_.wall()) continue;
      opened_at = at + rollout_soak;
      ++stages;
    }
    return stages;
  }

  void check_installation(const RolloutUnit& unit, WallMillis asked_at) {
    const Bytes& id = unit.options.id;
    world_.count("firmware installed");
    installed_at_.push_back(world_.wall());
    if (installed_at_.size() > open_stages_max() * units_per_stage)
      world_.fail(id + " installs, but the open stages are full");
    if (choices_.has_guard &&
        !unit.has_stood_since(asked_at - rollout_guard_age, choices_.guard_for))
      world_.fail(id + " installs while it drives, or has only just stopped");
  }

  void check_campaign(const nlohmann::json& campaign, bool has_halted) {
    const auto stage = campaign.at("rollout").at("stage").get<std::size_t>();
    if (choices_.is_bad() && stage > 1) world_.fail("bad firmware has passed the first stage");
    // A new leader of a lane judges by the stored state, which a wrong clock can have kept old.
    const bool may_misjudge =
        !installed_at_.empty() && (choices_.has_healthy || faults_.last() >= installed_at_.front());
    if (has_halted && !choices_.is_bad() && !may_misjudge)
      world_.fail("good firmware has halted: " + campaign.at("rollout").at("reason").dump());
    if (campaign.at("ended_at").is_null()) return;
    const bool is_cancelled = campaign.at("state") == "cancelled";
    if (choices_.is_bad() && !is_cancelled) world_.fail("bad firmware has not halted");
    world_.count(is_cancelled ? "rollouts cancelled" : "rollouts completed");
  }

  World& world_;
  Rng rng_;
  const RolloutChoices choices_;
  RolloutOperator operator_;
  std::deque<RolloutUnit> units_;
  FaultTimes faults_;
  std::vector<WallMillis> installed_at_;  // The start of each installation, in order.
  WallMillis visit_at_ = no_event, follow_up_at_ = no_event;
  Instant busy_until_;
  unsigned late_visits_ = 0;
};

}  // namespace

// A restore and a wrong clock hold commands, and the operator of those knows only the cars' ones.
std::unique_ptr<Part> make_rollouts(World& world) {
  const bool is_possible = !world.has("restore") && !world.has("wrong-clock");
  return is_possible && world.chooses("rollouts", 0.25) ? std::make_unique<RolloutCheck>(world)
                                                        : nullptr;
}

}  // namespace naru::test
