// test/sim/fleet/rollout_unit.cpp
#include "test/sim/fleet/rollout_unit.hpp"

#include <nlohmann/json.hpp>

#include "broker/fleet/firmware/lane_firmware.hpp"

namespace naru::test {

RolloutUnit::RolloutUnit(World& world, Options its_options)
    : options(std::move(its_options)),
      world_(world),
      rng_(world.rng_for(options.id)),
      client_(world.add_client({.id = options.id,
                                .is_persistent = rng_.chance(0.5),
                                .filters = {"vehicles/" + options.id + "/commands/+"},
                                .wire = world.wire_quality(),
                                .claims_age = true})),
      clock_(static_cast<Clock>(rng_.below(std::to_underlying(Clock::set_back_by_reboot) + 1u))),
      runs_new_version_(options.is_current) {
  const auto error =
      static_cast<std::int64_t>(rng_.below(options.must_pass_guard ? 5'000 : 2 * day_ms));
  if (clock_ == Clock::ahead) clock_error_ = error;
  if (clock_ == Clock::behind) clock_error_ = -error;
  client_.on_message.emplace_back([this](const mqtt::Publish& message) {
    if (!message.topic.starts_with("$firmware/")) return on_command();
    on_response(nlohmann::json::parse(message.payload));
  });
}

// ---- driving and reporting ---------------------------------------------------------------------

void RolloutUnit::visit(bool may_wake) {
  if (may_wake && world_.wall() >= wakes_at_) is_asleep_ = false;
  client_.set_network(!is_asleep_ && (world_.is_calm() || rng_.chance(0.8)));
  set_standing(rng_.chance(0.7));
  if (clock_ >= Clock::reset_by_reboot && rng_.chance(0.2)) clock_error_ = 0;  // NTP corrects it.
  if (!client_.has_network() || client_.has_unanswered()) return;
  report();
  continue_update();
}

void RolloutUnit::follow_up() {
  if (standing_since_ != no_event && rng_.chance(0.2)) set_standing(false);
  if (!client_.has_network() || client_.has_unanswered()) return;
  report();
  continue_update();
}

void RolloutUnit::set_standing(bool is_standing) {
  const WallMillis now = world_.wall();
  if (standing_since_ != no_event) {
    stood_until_ = now;
    if (now >= standing_since_ + unit_parking_time) parked_until_ = now;
  }
  standing_since_ = is_standing ? std::min(standing_since_, now) : no_event;
}

bool RolloutUnit::has_stood_since(WallMillis time, WallMillis duration) const {
  if (standing_since_ <= world_.wall() - duration) return true;
  return (duration == 0 ? stood_until_ : parked_until_) >= time;
}

void RolloutUnit::report(std::function<void()> on_accepted) {
  if (has_crashed_ && options.effect == FileEffect::stops_reporting) return;
  nlohmann::json values{{"speed", standing_since_ == no_event ? 50 : 0},
                        {"firmware", runs_new_version_ ? new_unit_version : old_unit_version},
                        {"crashed", has_crashed_}};
  const std::int64_t time = static_cast<std::int64_t>(world_.wall()) + clock_error_;
  if (clock_ != Clock::none) values["ts"] = clock_ == Clock::in_seconds ? time / 1'000 : time;
  world_.trace(options.id, " reports ", values, ", with a clock error of ", clock_error_, " ms");
  const auto on_answer = [this, on_accepted = std::move(on_accepted)](bool is_accepted) {
    has_reported_ = has_reported_ || is_accepted;
    if (is_accepted && on_accepted) on_accepted();
  };
  client_.publish({.topic = "units/" + options.id,
                   .payload = values.dump(),
                   .on_answer = on_answer,
                   .made_at = world_.wall()});
}

void RolloutUnit::reboot() {
  if (clock_ == Clock::reset_by_reboot)
    clock_error_ = 20'000 - static_cast<std::int64_t>(world_.wall());
  if (clock_ == Clock::set_back_by_reboot)
    clock_error_ -= static_cast<std::int64_t>(rng_.below(day_ms));
}

// ---- the firmware protocol ---------------------------------------------------------------------

void RolloutUnit::on_command() {
  world_.trace(options.id, " receives its command");
  has_command_ = true;
  if (!options.is_sleeper || wakes_at_ != 0) return continue_update();
  // Some units sleep for longer than command_retention.
  wakes_at_ = world_.wall() + rng_.below(rng_.chance(0.2) ? 9 * day_ms : 2 * day_ms);
  is_asleep_ = true;
  world_.count("units fallen asleep");
  client_.publish(
      {.topic = "vehicles/" + options.id + "/commands/campaign-r/reply",
       .payload = R"({"state":"accepted"})",
       .on_answer = [this](bool /*is_accepted*/) { client_.set_network(!is_asleep_); }});
}

// Repeats the present step, since any message can be lost or refused.
void RolloutUnit::continue_update() {
  if (!has_command_ || is_asleep_) return;
  const Bytes reply_topic = "vehicles/" + options.id + "/commands/campaign-r/reply";
  if (is_installing_) return finish_installation();
  if (options.is_current || has_installed()) {
    const auto on_answer = [this](bool is_accepted) {
      world_.trace(options.id, "'s final reply is ", is_accepted ? "accepted" : "refused");
      if (!is_accepted) return;
      has_command_ = false;
      report();
    };
    return client_.publish(
        {.topic = reply_topic, .payload = R"({"state":"succeeded"})", .on_answer = on_answer});
  }
  client_.publish({reply_topic, R"({"state":"accepted"})"});
  const nlohmann::json request{{"id", "campaign-r"},
                               {"step", has_file_ ? "install" : "download"},
                               {"token", std::to_string(asked_at_.size())}};
  asked_at_.push_back(world_.wall());
  client_.publish({"$firmware/" + options.id + "/request", request.dump()});
}

// Each file works for long enough that the unit can report the new version.
void RolloutUnit::finish_installation() {
  if (!std::exchange(runs_new_version_, true)) reboot();
  const auto reply = [this] {
    is_installing_ = false;
    suffer_effect();
    continue_update();
  };
  if (options.is_hasty) {
    if (rng_.chance(0.5)) report();
    return reply();
  }
  report([this, reply] {
    if (is_installing_ && !client_.has_unanswered()) reply();
  });
}

void RolloutUnit::suffer_effect() {
  if (options.effect == FileEffect::works) return;
  reboot();
  runs_new_version_ = options.effect != FileEffect::falls_back;
  has_crashed_ = runs_new_version_;
}

void RolloutUnit::on_response(const nlohmann::json& response) {
  world_.trace(options.id, " receives ", response);
  const WallMillis asked_at = asked_at_.at(std::stoul(response.at("token").get<Bytes>()));
  if (response.at("answer") == "go") on_go(asked_at);
  if (has_installed()) return;
  if (response.at("answer") == "stop") has_command_ = has_file_ = false;
  if (response.at("answer") != "go") return;
  if (response.at("step") == "download") {
    if (!redeem(response.at("url").get<Bytes>())) return;
    has_file_ = true;
    on_download();
    if (rng_.chance(0.7)) continue_update();
    return;
  }
  // The protocol forbids a late start. A unit that is not ready asks again in the state `running`.
  if (world_.wall() > asked_at + 5'000 || rng_.chance(0.25)) return;
  world_.trace(options.id, " installs");
  on_install(asked_at);
  installed_at_ = world_.wall();
  is_installing_ = true;
  if (rng_.chance(0.7)) continue_update();  // Otherwise the installation lasts until a later visit.
}

// Returns true if the leader of the address's lane would serve the file.
bool RolloutUnit::redeem(const Bytes& url) const {
  const Bytes ticket = url.substr(url.rfind('/') + 1);
  const cluster::LaneId lane = broker::lane_of_ticket(ticket).value_or(0);
  return std::ranges::any_of(world_.servers(), [&](Server* server) {
    if (!server->is_running()) return false;
    broker::ShardCore& core = server->node()->shard(lane % server->node()->shards());
    return core.tenure(lane) != 0 && core.firmware().redeem(core.lanes().lane(lane), ticket);
  });
}

}  // namespace naru::test
