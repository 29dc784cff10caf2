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

std::vector<SourcePlace> SourceCore::on_joined(const SourcePositions& committed) {
  std::vector<SourcePlace> starts;
  for (const auto& [number, position] : committed) {
    Partition& of = partitions_[number] = Partition{};
    of.done = of.committed = position;
    starts.push_back({number, begin_run(of).offset, of.run});
  }
  has_joined_ = true;
  fault_.clear();
  return starts;
}

SourceStart SourceCore::begin_run(Partition& of) {
  of.retry_at.reset();
  of.rows.clear();
  of.next = of.done.offset;
  of.run = ++runs_;
  if (of.next <= 0) return {of.next};
  if (!of.check) of.check.emplace(of.done);
  return of.check->start();
}

void SourceCore::on_interrupted(std::int32_t partition, Instant now) {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return;
  Partition& of = found->second;
  if (of.next > 0 && !of.check && !of.retry_at) of.retry_at = now;
}

// ---- records -----------------------------------------------------------------------------------

bool SourceCore::needs_log_start(std::int32_t partition, std::int64_t offset) const {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end() || found->second.retry_at) return false;
  return found->second.check || (found->second.next >= 0 && offset > found->second.next);
}

void SourceCore::on_log_start(std::int32_t partition, std::int64_t offset) {
  partitions_.at(partition).log_start = offset;
}

bool SourceCore::check_position(std::int32_t partition, std::int64_t offset,
                                const RecordMark* record, Instant now) {
  using Step = PositionCheck::Step;
  Partition& of = partitions_.at(partition);
  if (!of.check) return true;
  const Step step = of.check->on_read(offset, record, of.log_start);
  if (step == Step::seek) of.retry_at = now;
  if (step == Step::seek || step == Step::skip) return false;
  of.done = of.check->result();
  of.check.reset();
  const std::int64_t before = std::exchange(of.next, of.done.offset);
  if (step == Step::confirmed) return false;
  if (of.next < before) truncations_.push_back({partition, before, of.next});
  return true;
}

SourceCore::Partition* SourceCore::advance_to(std::int32_t partition, std::int64_t offset,
                                              const RecordMark* record, Instant now) {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end() || found->second.retry_at) return nullptr;
  Partition& of = found->second;
  if (!check_position(partition, offset, record, now)) return nullptr;
  // Offsets go back when a topic is recreated or truncated. The pending records finish first.
  if (offset < of.next) {
    of.retry_at = now;
    return nullptr;
  }
  if (of.next < 0) {
    of.done = {.offset = offset, .newest = 0};
    of.next = offset;
  }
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
    const Row& row = of.rows.front();
    if (row.record) of.done.move_past(*row.record);
    of.done.offset = row.offset + 1;
    counters_.lost += row.lost;
    of.rows.pop_front();
  }
}

void SourceCore::on_partition_end(std::int32_t partition, std::int64_t offset, Instant now) {
  advance_to(partition, offset, nullptr, now);
}

std::optional<SourcePlace> SourceCore::take(std::int32_t partition, const RecordMark& record,
                                            Instant now) {
  const std::int64_t offset = record.offset;
  Partition* const of = advance_to(partition, offset, &record, now);
  if (of == nullptr) return std::nullopt;
  of->rows.push_back({offset, false, 0, record});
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

SourcePositions SourceCore::done() const {
  SourcePositions positions;
  for (const auto& [number, of] : partitions_) {
    if (of.done.offset >= 0) positions[number] = of.done;
  }
  return positions;
}

std::uint64_t SourceCore::lag_of(std::int32_t partition, std::int64_t position,
                                 std::int64_t end) const {
  const Partition& of = partitions_.at(partition);
  const std::int64_t done = of.rows.empty() ? std::max(of.done.offset, position) : of.done.offset;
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
  if (!truncations_.empty()) {
    const Truncation truncation = truncations_.back();
    truncations_.pop_back();
    return truncation;
  }
  for (auto& [number, of] : partitions_) {
    if (!of.retry_at || of.open != 0) continue;
    if (now < *of.retry_at) {
      wait_until(*of.retry_at);
      continue;
    }
    return Seek{number, begin_run(of)};
  }
  if (holds_ ? under_way_ <= settings_.records_max / 2
             : !polls() && now >= taken_at_ + hold_after) {
    holds_ = !holds_;
    // librdkafka 2.0 forgets a seek when the partition is paused, so each check begins again.
    for (auto& [number, of] : partitions_) {
      if (!holds_ && of.check) of.retry_at = now;
    }
    return Hold{holds_};
  }
  if (!polls()) wait_until(taken_at_ + hold_after);
  Commit commit{done()};
  std::erase_if(commit.positions, [this](const auto& each) {
    return partitions_.at(each.first).committed == each.second;
  });
  if (commit.positions.empty()) return std::nullopt;
  if (now < commit_at_) {
    wait_until(commit_at_);
    return std::nullopt;
  }
  commit_at_ = now + source_commit_every;
  for (const auto& [number, position] : commit.positions) {
    partitions_.at(number).committed = position;
  }
  return commit;
}

}  // namespace naru::broker
