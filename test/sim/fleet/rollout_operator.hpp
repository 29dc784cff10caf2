// test/sim/fleet/rollout_operator.hpp
//
// RolloutOperator starts one rollout through the API, and pauses it at random. It resumes a good
// file, and cancels a bad one once the rollout has halted.
//
// Owned by the part `rollouts`, which calls visit() every few hours.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "test/sim/fleet/world.hpp"

namespace naru::test {

class RolloutOperator {
 public:
  struct Options {
    Bytes request;  // The body of POST /v1/campaigns, with the id "r".
    bool is_file_bad = false;
    bool cancels_early = false;  // The operator also cancels a rollout that has not halted.
  };

  RolloutOperator(World& world, Options options)
      : world_(world), rng_(world.rng_for("rollout operator")), options_(std::move(options)) {}

  // Starts or reads the rollout, and acts on its state. Does nothing while a request is pending.
  void visit();

  bool has_ended() const { return has_ended_; }
  bool has_tried_to_cancel() const { return has_tried_to_cancel_; }
  // Each returns the time of the answer 200, or no_event. A request to resume ends a pause.
  WallMillis paused_since() const { return paused_since_; }
  WallMillis cancelled_at() const { return cancelled_at_; }

  // Called with each campaign that the operator reads. `has_halted`: it has paused by itself.
  std::function<void(const nlohmann::json& campaign, bool has_halted)> on_campaign;

 private:
  void act_on(const nlohmann::json& campaign);
  // Sets `*answered_at`, unless it is null, when the answer is 200.
  void request(Bytes method, BytesView suffix, WallMillis* answered_at);

  World& world_;
  Rng rng_;
  const Options options_;
  WallMillis paused_since_ = no_event, cancelled_at_ = no_event;
  bool is_asking_ = false;  // Set from the start of a visit until its last answer.
  bool has_tried_to_cancel_ = false, has_ended_ = false;
};

}  // namespace naru::test
