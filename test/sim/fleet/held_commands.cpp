// test/sim/fleet/held_commands.cpp
#include "test/sim/fleet/held_commands.hpp"

#include <nlohmann/json.hpp>

#include "broker/net/http/json_text.hpp"

namespace naru::test {

void HoldOperator::on_start() {
  in_transit_until_.clear();
  plan_look(1'000);
}

void HoldOperator::plan_look(WallMillis pause) {
  has_work_ = true;
  book_.after(pause, [this, pause, plan = ++plans_] {
    if (plan != plans_) return;
    const auto done = [this, pause, plan, asked_at = world_.wall()](const Reply& reply) {
      if (plan != plans_) return;
      if (reply.status == 200) return on_list(reply.body, asked_at);
      plan_look(std::min(pause * 8, 6 * hour_ms));
    };
    world_.call("GET", "/v1/held-commands", {}, done);
  });
}

void HoldOperator::on_list(BytesView body, WallMillis asked_at) {
  const broker::Json list = broker::parse_json(body).value_or(broker::Json{}).at("commands");
  const bool is_first_look = in_transit_until_.empty();
  for (const broker::Json& each : list) {
    const auto target =
        std::ranges::find(book_.targets, each.value("device", ""), &CommandTarget::id);
    const SentCommand* const command =
        target == book_.targets.end() ? nullptr : book_.find(*target, each.value("id", ""));
    if (command == nullptr) return world_.fail("an unknown command is held: " + each.dump());
    const WallMillis arrived_by = world_.wall() + book_.transit_max(*target);
    const auto [listed, is_new] = in_transit_until_.emplace(command->id, arrived_by);
    if (is_new) world_.count("commands held");
    for (const WallMillis receipt : command->receipts) {
      if (listed->second < receipt && receipt < asked_at)
        world_.fail(command->name() + " is held, and arrived at " + world_.time_text(receipt));
    }
  }
  if (list.empty()) {
    has_work_ = false;
  } else if (is_first_look) {
    plan_look(1 + rng_.below(rng_.chance(0.5) ? minute_ms : day_ms));
  } else {
    decide();
  }
}

// A release states the true time, as `naru held --release` does. A slow broker refuses it.
void HoldOperator::decide() {
  in_transit_until_.clear();
  const bool releases = rng_.chance(0.7);
  std::vector<TimeSpan>& requests = releases ? book_.releases : book_.clearings;
  requests.push_back({world_.wall(), no_event});
  const auto done = [this, &requests, releases, number = requests.size() - 1](const Reply& reply) {
    requests[number].to = world_.wall();
    if (reply.status == 200) world_.count(releases ? "holds released" : "holds cancelled");
    plan_look(1'000);
  };
  const Bytes action = releases ? "release?now=" + std::to_string(world_.wall()) : "cancel";
  world_.call("POST", "/v1/held-commands/" + action, {}, done);
}

}  // namespace naru::test
