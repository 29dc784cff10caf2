#include "broker/sink/source_core.hpp"

#include <algorithm>
#include <utility>

namespace naru::broker {

namespace {
constexpr Millis source_commit_every{100};
constexpr Seconds hold_after{1};      // Without room for a record.
constexpr Seconds silent_for{5};      // Longer is a stall.
constexpr Seconds join_time_max{60};  // A group can wait 45 s for a member that has died.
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
  if (has_joined_) return enter(State::receiving, {}, now);
  if (state_ == State::stalled || now >= since_ + join_time_max)
    enter(State::stalled,
          "the consumer group has not admitted this node; check Kafka's topic __consumer_offsets",
          now);
}

void SourceCore::on_reached(bool reached, Instant now) {
  if (reached) {
    reached_at_ = now;
    trouble_.clear();
  }
  judge(now);
}

void SourceCore::on_fault(BytesView why, Instant now) {
  fault_ = why;
  judge(now);
}

void SourceCore::on_joined(const std::vector<SourcePlace>& committed) {
  for (const SourcePlace& each : committed) {
    Partition& of = partitions_[each.partition] = Partition{};
    of.run = ++runs_;
    of.done = of.next = of.committed = each.offset;
  }
  has_joined_ = true;
  fault_.clear();
}

// ---- records -----------------------------------------------------------------------------------

bool SourceCore::skips_offsets(std::int32_t partition, std::int64_t offset) const {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end() || found->second.retry_at) return false;
  return found->second.next >= 0 && offset > found->second.next;
}

void SourceCore::on_log_start(std::int32_t partition, std::int64_t offset) {
  partitions_.at(partition).log_start = offset;
}

SourceCore::Partition* SourceCore::advance_to(std::int32_t partition, std::int64_t offset,
                                              Instant now) {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end() || found->second.retry_at) return nullptr;
  Partition& of = found->second;
  // Offsets go back when a topic is recreated or truncated. The pending records finish first.
  if (offset < of.next && !of.rows.empty()) {
    of.retry_at = now;
    return nullptr;
  }
  if (of.next < 0 || offset < of.next) of.done = of.next = offset;
  if (offset > of.next) {
    const std::int64_t lost = std::clamp(of.log_start, of.next, offset) - of.next;
    of.rows.push_back({offset - 1, true, static_cast<std::uint64_t>(lost)});
    of.next = offset;
    pop_done_rows(of);
  }
  fault_.clear();
  judge(now);
  return &of;
}

void SourceCore::pop_done_rows(Partition& of) {
  while (!of.rows.empty() && of.rows.front().is_done) {
    of.done = of.rows.front().offset + 1;
    counters_.lost += of.rows.front().lost;
    of.rows.pop_front();
  }
}

void SourceCore::on_partition_end(std::int32_t partition, std::int64_t offset, Instant now) {
  advance_to(partition, offset, now);
}

std::optional<SourcePlace> SourceCore::take(std::int32_t partition, std::int64_t offset,
                                            Instant now) {
  Partition* const of = advance_to(partition, offset, now);
  if (of == nullptr) return std::nullopt;
  of->rows.push_back({offset, false, 0});
  of->next = offset + 1;
  ++of->open;
  ++under_way_;
  taken_at_ = now;
  return SourcePlace{partition, offset, of->run};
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
  pop_done_rows(of);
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

std::uint64_t SourceCore::lag_of(std::int32_t partition, std::int64_t position,
                                 std::int64_t end) const {
  const Partition& of = partitions_.at(partition);
  const std::int64_t done = of.rows.empty() ? std::max(of.done, position) : of.done;
  return done >= 0 && end > done ? static_cast<std::uint64_t>(end - done) : 0;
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
    of.next = of.done;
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
