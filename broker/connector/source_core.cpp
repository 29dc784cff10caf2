#include "broker/connector/source_core.hpp"

#include <algorithm>
#include <utility>

namespace naru::broker {

namespace {
constexpr Millis source_commit_every{100};
constexpr Seconds hold_after{1};  // Without room for a record.
constexpr Seconds silent_for{5};  // Longer is a stall.
}  // namespace

// ---- state -------------------------------------------------------------------------------------

void SourceCore::enter(State state, BytesView why, Instant now) {
  last_error_ = why;
  if (state_ == state) return;
  state_ = state;
  since_ = now;
}

void SourceCore::judge(Instant now) {
  const Bytes& why = fault_.empty() ? failure_ : fault_;
  if (now >= reached_at_ + silent_for) {
    const BytesView text = trouble_.empty() ? BytesView{"Kafka is unreachable"} : trouble_;
    return enter(State::stalled, text, now);
  }
  wait_until(reached_at_ + silent_for);
  if (!why.empty()) return enter(State::stalled, why, now);
  if (has_answered_) enter(State::receiving, {}, now);
}

void SourceCore::on_reached(bool reached, Instant now) {
  if (reached) {
    has_answered_ = true;
    reached_at_ = now;
    trouble_.clear();
  }
  judge(now);
}

void SourceCore::on_fault(BytesView why, Instant now) {
  fault_ = why;
  judge(now);
}

void SourceCore::on_assigned(std::int32_t partition) {
  partitions_.insert_or_assign(partition, Partition{}).first->second.run = ++runs_;
  fault_.clear();
}

// ---- records -----------------------------------------------------------------------------------

std::optional<SourcePlace> SourceCore::take(std::int32_t partition, std::int64_t offset,
                                            Instant now) {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end() || found->second.retry_at) return std::nullopt;
  Partition& of = found->second;
  if (of.done < 0) of.done = of.committed = offset;
  of.rows.push_back({offset, false});
  ++of.open;
  ++under_way_;
  taken_at_ = now;
  fault_.clear();
  judge(now);
  return SourcePlace{partition, offset, of.run};
}

void SourceCore::on_done(const SourcePlace& place, Outcome outcome, BytesView why, Instant now) {
  --under_way_;
  const auto found = partitions_.find(place.partition);
  if (found == partitions_.end() || found->second.run != place.run) return;
  Partition& of = found->second;
  --of.open;
  if (outcome == Outcome::failed) {
    failure_ = why;
    if (!of.retry_at) of.retry_at = now + back_off_.next(rng_);
    return judge(now);
  }
  ++(outcome == Outcome::buried ? counters_.buried : counters_.published);
  const auto row = std::ranges::lower_bound(of.rows, place.offset, {}, &Row::offset);
  row->is_done = true;
  while (!of.rows.empty() && of.rows.front().is_done) {
    of.done = of.rows.front().offset + 1;
    of.rows.pop_front();
  }
  if (of.retry_at) return;
  failure_.clear();
  back_off_.reset();
  judge(now);
}

std::vector<SourcePlace> SourceCore::done() const {
  std::vector<SourcePlace> offsets;
  for (const auto& [number, of] : partitions_) {
    if (of.done >= 0) offsets.push_back({number, of.done, of.run});
  }
  return offsets;
}

std::int64_t SourceCore::done_of(std::int32_t partition) const {
  const auto found = partitions_.find(partition);
  return found == partitions_.end() ? -1 : found->second.done;
}

std::vector<std::int32_t> SourceCore::partitions() const {
  std::vector<std::int32_t> numbers;
  for (const auto& each : partitions_) numbers.push_back(each.first);
  return numbers;
}

// ---- what to do --------------------------------------------------------------------------------

std::optional<SourceCore::Action> SourceCore::next(Instant now) {
  deadline_ = Instant::never();
  judge(now);
  for (auto& [number, of] : partitions_) {
    if (!of.retry_at || of.open != 0) continue;
    if (now < *of.retry_at) {
      wait_until(*of.retry_at);
      continue;
    }
    of.retry_at.reset();
    of.rows.clear();
    of.run = ++runs_;
    return Seek{{number, of.done, of.run}};
  }
  if (holds_ ? under_way_ <= settings_.records_max / 2
             : !polls() && now >= taken_at_ + hold_after) {
    holds_ = !holds_;
    return Hold{holds_};
  }
  if (!polls()) wait_until(taken_at_ + hold_after);
  Commit commit{done()};
  std::erase_if(commit.offsets, [this](const SourcePlace& each) {
    return partitions_.at(each.partition).committed == each.offset;
  });
  if (commit.offsets.empty()) return std::nullopt;
  if (now < commit_at_) {
    wait_until(commit_at_);
    return std::nullopt;
  }
  commit_at_ = now + source_commit_every;
  for (const SourcePlace& each : commit.offsets) {
    partitions_.at(each.partition).committed = each.offset;
  }
  return commit;
}

}  // namespace naru::broker
