// broker/services/campaigns/rollout_steps.hpp
//
// RolloutSteps does for CampaignRunner what only a campaign with stages needs. It pauses and
// resumes the open commands, publishes the event of a halt, and counts the devices' outcomes for
// Rollout. Each step handles one batch. A change is stored before anything follows from it.
//
// Used on shard 0. One for each rollout, owned by CampaignRunner. A new one begins its count anew.
#pragma once

#include "broker/services/campaigns/stage_filler.hpp"

namespace naru::broker {

// Counts the devices of the open stages by their health, one batch at a time.
struct StageSurvey {
  // Returns false if a lane did not answer. REQUIRES: the campaign has a rollout.
  awaitable<bool> count_batch(Control* control, const Campaign* campaign);

  std::vector<StageCounts> counts;  // Of the devices before `place`.
  std::uint64_t place = 0;
  WallMillis awake_at = 0;      // The latest of the newest stage's offline devices.
  std::uint64_t survivors = 0;  // See RolloutProgress.
};

class RolloutSteps {
 public:
  enum class Result : std::uint8_t {
    idle,
    counting,  // The runner may go on with this campaign, and should call again at once.
    changed,   // The campaign must be read again first.
    failed,    // The same, after a pause.
  };
  // REQUIRES: the campaign has a rollout.
  awaitable<Result> step(Control* control, Campaign* campaign);
  StageFiller& filler() { return filler_; }

 private:
  awaitable<Result> count(Control* control, Campaign* campaign);

  StageSurvey survey_;
  std::optional<Instant> counted_at_;  // When the last count ended.
  StageFiller filler_;
};

}  // namespace naru::broker
