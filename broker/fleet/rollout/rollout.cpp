// broker/fleet/rollout/rollout.cpp
#include "broker/fleet/rollout/rollout.hpp"

#include <algorithm>
#include <cmath>

#include "broker/text/parse_number.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

using enum RolloutHealth;

constexpr std::uint64_t whole_share = 100'000;
// The first results of a large stage count as if so many devices had been reached.
constexpr std::uint64_t sample_min = 20;

std::uint64_t bad_in(const StageCounts& counts) {
  return counts[unhealthy] + counts[silent] + counts[failed];
}

std::uint64_t reached_in(const StageCounts& counts) {
  return counts[in_progress] + counts[unconfirmed] + counts[healthy] + bad_in(counts);
}

bool is_too_many(const RolloutPlan& plan, const RolloutStage& stage, std::uint64_t bad) {
  const std::uint64_t fresh = bad - std::min(bad, stage.accepted_bad);
  const std::uint64_t sample =
      std::max(reached_in(stage.counts), std::min(sample_min, stage.counts[pending]));
  return fresh != 0 && fresh * 100 >= sample * plan.pause_percent;
}

Bytes title_of(std::size_t index) { return "stage " + std::to_string(index + 1); }

// Returns an empty string if the stage is no reason to halt.
Bytes find_harm(const RolloutPlan& plan, const RolloutStage& stage, std::size_t index) {
  const StageCounts& counts = stage.counts;
  if (counts[skipped] == stage.end - stage.first && !stage.is_accepted)
    return "the commands of " + title_of(index) + " have all ended without a result";
  if (!is_too_many(plan, stage, bad_in(counts))) return {};
  Bytes text;
  for (const RolloutHealth health : {failed, unhealthy, silent}) {
    if (counts[health] == 0) continue;
    text.append(text.empty() ? "" : ", ").append(std::to_string(counts[health])).append(" ");
    text.append(rollout_health_names[static_cast<std::size_t>(health)]);
  }
  return "of the " + std::to_string(reached_in(counts)) + " devices that " + title_of(index) +
         " has reached: " + text;
}

// Returns an empty string if the stage has enough results.
Bytes find_lack(const RolloutPlan& plan, const RolloutStage& stage) {
  const StageCounts& counts = stage.counts;
  if (counts[pending] != 0) return "has " + std::to_string(counts[pending]) + " commands to send";
  const std::uint64_t results = counts[healthy] + bad_in(counts);
  const std::uint64_t needed = (reached_in(counts) * plan.enough_percent + 99) / 100;
  if (results < needed)
    return "has " + std::to_string(results) + " of the " + std::to_string(needed) +
           " results that it needs";
  if (counts[healthy] == 0 && !stage.is_accepted) return "has no device that is online";
  return {};
}

bool is_in_doubt(const RolloutPlan& plan, const RolloutStage& stage) {
  return is_too_many(plan, stage, bad_in(stage.counts) + stage.counts[unconfirmed]);
}

}  // namespace

std::optional<StageSize> parse_stage_size(BytesView text) {
  if (!text.ends_with('%')) {
    const std::uint32_t devices = parse_number<std::uint32_t>(text).value_or(0);
    return devices == 0 ? std::nullopt : std::optional{StageSize{devices, false}};
  }
  const double percent = parse_number<double>(text.substr(0, text.size() - 1)).value_or(0);
  if (!(percent >= 0.001 && percent <= 100)) return std::nullopt;
  return StageSize{static_cast<std::uint64_t>(std::llround(percent * 1000)), true};
}

Rollout Rollout::begin(RolloutPlan plan, std::uint64_t devices) {
  Rollout rollout;
  std::uint64_t first = 0;
  const auto add_until = [&](std::uint64_t end) {
    if (end <= first) return;  // In a small fleet, two shares can give the same number.
    rollout.stages.push_back({first, end});
    rollout.stages.back().counts[pending] = end - first;
    first = end;
  };
  for (const StageSize& size : plan.sizes) {
    const std::uint64_t share = (devices * size.amount + whole_share - 1) / whole_share;
    add_until(std::min(devices, size.is_share ? share : size.amount));
  }
  add_until(devices);
  rollout.plan = std::move(plan);
  NARU_INVARIANT(devices == 0 || rollout.is_valid());
  return rollout;
}

bool Rollout::is_valid() const {
  std::uint64_t first = 0;
  for (const RolloutStage& stage : stages) {
    if (stage.first != std::exchange(first, stage.end) || stage.end <= stage.first ||
        stage.counts.by_health.size() != rollout_health_names.size())
      return false;
  }
  return open < stages.size() && phase <= Phase::passed;
}

std::size_t Rollout::stage_of(std::uint64_t place) const {
  return static_cast<std::size_t>(std::ranges::upper_bound(stages, place, {}, &RolloutStage::end) -
                                  stages.begin());
}

std::uint64_t Rollout::count(RolloutHealth health) const {
  std::uint64_t sum = 0;
  for (std::size_t i = 0; i <= open; ++i) sum += stages[i].counts[health];
  return sum;
}

bool Rollout::has_waiting_devices() const { return count(offline) + count(in_progress) != 0; }

void Rollout::take_counts(std::vector<StageCounts> counts) {
  NARU_INVARIANT(counts.size() == open + 1);
  for (std::size_t i = 0; i <= open; ++i) stages[i].counts = std::move(counts[i]);
}

void Rollout::decide(WallMillis now) {
  // After the last stage, a halt still protects the devices that are late.
  if (is_paused() || (phase == Phase::passed && !has_waiting_devices())) return;
  RolloutStage& stage = stages[open];
  if (stage.opened_at == 0) stage.opened_at = now;
  for (std::size_t i = 0; i <= open; ++i) {
    // The ledger can have erased the commands of a stage that has passed.
    if ((i < open || phase == Phase::passed) && bad_in(stages[i].counts) == 0) continue;
    halt_reason = find_harm(plan, stages[i], i);
    if (halt_reason.empty()) continue;
    pause();
    phase = Phase::halted;
    is_announced = false;
    return;
  }
  if (phase == Phase::passed || !find_lack(plan, stage).empty()) return;
  if (soaks_since == 0) soaks_since = now;
  if (now < soaks_since + plan.soak_s * 1000 || is_in_doubt(plan, stage)) return;
  soaks_since = 0;
  if (open + 1 == stages.size()) {
    phase = Phase::passed;
  } else {
    stages[++open].opened_at = now;
  }
}

bool Rollout::pause() {
  if (is_paused()) return false;
  phase = Phase::paused;
  soaks_since = 0;
  followed = 0;
  return true;
}

bool Rollout::resume() {
  if (!is_paused()) return false;
  for (std::size_t i = 0; i <= open && phase == Phase::halted; ++i) {
    if (find_harm(plan, stages[i], i).empty()) continue;
    stages[i].is_accepted = true;
    stages[i].accepted_bad = bad_in(stages[i].counts);
  }
  phase = Phase::running;
  halt_reason.clear();
  followed = 0;
  return true;
}

Bytes Rollout::explain() const {
  switch (phase) {
    case Phase::passed: return {};
    case Phase::paused: return "an operator has paused it";
    case Phase::halted: return halt_reason;
    case Phase::running: break;
  }
  const RolloutStage& stage = stages[open];
  Bytes lack = find_lack(plan, stage);
  if (lack.empty() && is_in_doubt(plan, stage))
    lack = "waits for the reports of " + std::to_string(stage.counts[unconfirmed]) + " devices";
  return title_of(open) + " " + (lack.empty() ? "is soaking" : lack);
}

}  // namespace naru::broker
