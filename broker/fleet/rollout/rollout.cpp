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
  const std::uint64_t results = counts[healthy] + bad_in(counts);
  const std::uint64_t needed = (reached_in(counts) * plan.enough_percent + 99) / 100;
  if (results < needed)
    return "has " + std::to_string(results) + " of the " + std::to_string(needed) +
           " results that it needs";
  if (counts[healthy] != 0 || stage.is_accepted) return {};
  if (counts[offline] == 0) return "waits for a device that is online";
  return "has no result, and its devices are offline";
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

bool Rollout::waits_for_offline_devices() const {
  const StageCounts& counts = stages[open].counts;
  return reached_in(counts) == 0 && counts[offline] != 0;
}

void Rollout::take_counts(std::vector<StageCounts> counts) {
  NARU_INVARIANT(counts.size() == open + 1);
  for (std::size_t i = 0; i <= open; ++i) stages[i].counts = std::move(counts[i]);
}

void Rollout::decide(WallMillis now, const RolloutProgress& progress) {
  // A pause protects nothing once later commands have replaced all that it could.
  const std::uint64_t settled = count(skipped) + (phase == Phase::halted ? count(healthy) : 0);
  if (settled == stages.back().end) {
    phase = Phase::passed;
    halt_reason.clear();
    soaks_since = 0;
  }
  // After the last stage, a halt still protects the devices that are late.
  if (is_paused() || (phase == Phase::passed && !has_waiting_devices())) return;
  if (stages[open].opened_at == 0) stages[open].opened_at = now;
  for (std::size_t i = 0; i <= open; ++i) {
    if (Bytes harm = find_harm(plan, stages[i], i); !harm.empty()) return halt(std::move(harm));
  }
  if (phase == Phase::passed) return;
  const bool is_empty = reached_in(stages[open].counts) + stages[open].counts[offline] == 0;
  if (is_empty && is_in_last_stage() && stages[open].counts[pending] == 0) {
    phase = Phase::passed;
    soaks_since = 0;
    return;
  }
  if (is_empty && !is_in_last_stage() && now >= stages[open].opened_at + progress.lifetime)
    return halt(title_of(open) + " has had no result within the expiry of its commands");
  replace_skipped_devices();
  const RolloutStage& stage = stages[open];
  if (stage.counts[healthy] == 0 && !stage.is_accepted) soaks_since = 0;
  if ((stage.counts[pending] != 0 && progress.can_send) || !find_lack(plan, stage).empty()) return;
  if (soaks_since == 0) soaks_since = now;
  if (now < soak_end() || is_in_doubt(plan, stage)) return;
  if (needs_survivors() && 2 * progress.survivors < stage.counts[healthy]) {
    if (now < soak_end() + progress.lifetime) return;
    stages[open].is_accepted = true;  // Once the operator resumes it.
    return halt("most devices that " + title_of(open) + " has updated have been offline since");
  }
  soaks_since = 0;
  if (is_in_last_stage()) {
    phase = Phase::passed;
    return;
  }
  move_end(open, std::clamp(progress.sent, stage.first + 1, stage.end));
  stages[++open].opened_at = now;
  NARU_INVARIANT(is_valid());
}

bool Rollout::needs_survivors() const {
  return plan.soak_s != 0 && !is_in_last_stage() && !stages[open].is_accepted;
}

void Rollout::halt(Bytes reason) {
  pause();
  phase = Phase::halted;
  halt_reason = std::move(reason);
  is_announced = false;
}

void Rollout::replace_skipped_devices() {
  const std::uint64_t devices = stages.back().end;
  const std::vector<RolloutStage> planned = begin(plan, devices).stages;
  for (std::size_t i = open; i + 1 < std::min(stages.size(), planned.size()); ++i)
    move_end(i, std::clamp(planned[i].end + count(skipped), stages[i].end, devices));
  std::erase_if(stages, [devices](const RolloutStage& each) { return each.first == devices; });
  NARU_INVARIANT(is_valid());
}

// The places that change their stage have no command yet.
void Rollout::move_end(std::size_t index, std::uint64_t end) {
  RolloutStage &stage = stages[index], &next = stages[index + 1];
  stage.counts[pending] = std::max(stage.counts[pending] + end, stage.end) - stage.end;
  stage.end = next.first = end;
  next.end = std::max(next.end, end);
  next.counts[pending] = next.end - next.first;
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
  // A stage without a result gets the whole time again.
  if (reached_in(stages[open].counts) == 0) stages[open].opened_at = 0;
  phase = Phase::running;
  halt_reason.clear();
  followed = 0;
  return true;
}

Bytes Rollout::explain(bool picks_devices, WallMillis now) const {
  switch (phase) {
    case Phase::passed: return {};
    case Phase::paused: return "an operator has paused it";
    case Phase::halted: return halt_reason;
    case Phase::running: break;
  }
  const RolloutStage& stage = stages[open];
  Bytes lack = find_lack(plan, stage);
  if (stage.counts[pending] != 0 && (!picks_devices || (lack.empty() && soaks_since == 0)))
    lack = "has " + std::to_string(stage.counts[pending]) + " commands to send";
  if (lack.empty() && is_in_doubt(plan, stage))
    lack = "waits for the reports of " + std::to_string(stage.counts[unconfirmed]) + " devices";
  if (lack.empty() && soaks_since != 0 && now > soak_end() && needs_survivors())
    lack = "waits until half of its healthy devices have been online after its soak";
  return title_of(open) + " " + (lack.empty() ? "is soaking" : lack);
}

}  // namespace naru::broker
