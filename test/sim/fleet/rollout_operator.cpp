// test/sim/fleet/rollout_operator.cpp
#include "test/sim/fleet/rollout_operator.hpp"

#include <nlohmann/json.hpp>

namespace naru::test {

// A repeated request creates nothing, and returns the campaign with the status 200.
void RolloutOperator::visit() {
  if (has_ended_ || std::exchange(is_asking_, true)) return;
  world_.call("POST", "/v1/campaigns", options_.request, [this](const Reply& reply) {
    if (reply.status == 200) return act_on(nlohmann::json::parse(reply.body));
    if (reply.status == 400) world_.fail("the rollout is refused: " + reply.body);
    is_asking_ = false;
  });
}

void RolloutOperator::act_on(const nlohmann::json& campaign) {
  const nlohmann::json& rollout = campaign.at("rollout");
  world_.trace("the rollout is ", campaign.at("state"), rollout);
  const bool is_paused = campaign.at("state") == "paused";
  const bool has_halted = is_paused && rollout.at("reason") != "an operator has paused it";
  on_campaign(campaign, has_halted);
  // A cancellation is hardest for the broker while a unit has begun to install.
  const bool is_installing = campaign.at("totals").at("running") != 0;
  if (!campaign.at("ended_at").is_null()) {
    has_ended_ = true;
  } else if (has_tried_to_cancel_ || (has_halted && options_.is_file_bad) ||
             (options_.cancels_early && rng_.chance(is_installing ? 0.7 : 0.03))) {
    has_tried_to_cancel_ = true;
    request("DELETE", "", &cancelled_at_);
  } else if (is_paused) {
    paused_since_ = no_event;
    request("POST", "/resume", nullptr);
  } else if (!world_.is_calm() && rng_.chance(0.1)) {
    request("POST", "/pause", &paused_since_);
  } else {
    is_asking_ = false;
  }
}

void RolloutOperator::request(Bytes method, BytesView suffix, WallMillis* answered_at) {
  const auto done = [this, answered_at](const Reply& reply) {
    if (reply.status == 200 && answered_at != nullptr)
      *answered_at = std::min(*answered_at, world_.wall());
    is_asking_ = false;
  };
  world_.call(std::move(method), "/v1/campaigns/r" + Bytes{suffix}, {}, done);
}

}  // namespace naru::test
