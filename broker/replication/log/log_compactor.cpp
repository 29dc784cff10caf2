// broker/replication/log/log_compactor.cpp
#include "broker/replication/log/log_compactor.hpp"

#include <algorithm>

namespace naru::broker {

Bytes LogCompactor::add_block(LogBlock& block, storage::Batch& rows) {
  const bool purges = needs_block();
  if (purge_ && purges) purge_->stage = Purge::Stage::writing;
  const bool rewrites = purges || is_rewrite_due();
  if (rewrites) cut_longest_logs(settings_.log_bytes / 8, &raft::Group::not_pinned);
  const std::uint64_t first = blocks_.first;
  const std::size_t segment_bytes = std::min<std::size_t>(settings_.log_bytes / 64, 1 << 20);
  if (rewrites || blocks_.bytes - blocks_.segment_bytes > segment_bytes) {
    end_segment();
    for (; !segments_.empty() && (rewrites || is_obsolete(segments_.front()));
         segments_.pop_front()) {
      blocks_.first = segments_.front().end;
      blocks_.bytes = blocks_.segment_bytes -= segments_.front().bytes;
    }
  }
  if (blocks_.first != first) {
    add_checkpoint(block, rewrites, rows);
    rows.erase_range(storage::Family::log, block_key(first), block_key(blocks_.first));
  }
  blocks_.bytes += payloads_.write(block, rows);
  return block_key(blocks_.next++);
}

void LogCompactor::end_segment() {
  segments_.push_back({blocks_.next, blocks_.bytes - blocks_.segment_bytes});
  for (const Replica& each : replicas_)
    segments_.back().last_entries.push_back(each.group.log().last().index);
  blocks_.segment_bytes = blocks_.bytes;
}

bool LogCompactor::is_obsolete(const Segment& segment) const {
  return std::ranges::equal(replicas_, segment.last_entries,
                            [](const Replica& replica, raft::Index last) {
                              const raft::Log& log = replica.group.log();
                              return log.base().index >= std::min(last, log.last().index);
                            });
}

void LogCompactor::on_block_written(std::size_t plain_bytes) {
  blocks_.bytes += plain_bytes;
  if (purge_ && purge_->stage == Purge::Stage::writing) {
    purge_->done();
    purge_.reset();
  }
}

void LogCompactor::tick() {
  if (purge_ && purge_->stage == Purge::Stage::cutting) cut_logs(*purge_);
  compact();
  constexpr std::uint64_t ticks_per_detach = 15;  // Most entries are cut within a second.
  if (++ticks_ % ticks_per_detach != 0) return;
  for (Replica& replica : replicas_) replica.group.detach_old_entries();
}

// Every commit waits for a rewrite, so it must be small. Long logs get time to be sent to their
// followers before they are cut for one.
bool LogCompactor::is_rewrite_due() const {
  if (log_bytes_ > settings_.log_bytes / 8) {
    return blocks_.bytes > 2 * (log_bytes_ + settings_.log_bytes);
  }
  return blocks_.bytes > 4 * log_bytes_ + settings_.log_bytes / 32;
}

void LogCompactor::add_checkpoint(LogBlock& block, bool rewrites, storage::Batch& rows) {
  std::vector<GroupSave> saves(cluster::group_count);
  for (GroupSave& save : block.saves) saves[save.group] = std::move(save);
  std::set<Bytes> payloads;
  for (GroupId id = 0; id < cluster::group_count; ++id) {
    const raft::Group& group = replicas_[id].group;
    const raft::Log& log = group.log();
    const raft::Index first = log.base().index + 1;
    const bool is_rewritten = rewrites || group.has_unsaved();
    GroupSave& save = saves[id];
    if (is_rewritten) save.raft = {{}, first, {}, true};
    save.group = id;
    save.raft.state = group.state();
    save.applied = save.applied.value_or(replicas_[id].applied());
    for (raft::Index index = first; index <= log.last().index; ++index) {
      if (is_rewritten) save.raft.entries.push_back(log.at(index));
      for (const PayloadRef& each : payloads_of(log.at(index))) payloads.insert(each->name);
    }
  }
  block.saves = std::move(saves);
  payloads_.erase_others(payloads, rows);
}

void LogCompactor::purge(std::function<void()> done) {
  std::vector<raft::Index> through;
  std::ranges::transform(replicas_, std::back_inserter(through), &Replica::applied);
  purge_ = Purge{std::move(done), std::move(through), host_.now()};
}

// A witness can send no snapshot, so it keeps the entries that a replica lacks.
void LogCompactor::cut_logs(Purge& purge) {
  constexpr Seconds catch_up_time{3};
  const bool is_forced = !settings_.is_witness && host_.now() - purge.since > catch_up_time;
  bool is_cut = true;
  for (GroupId id = 0; id < cluster::lane_count; ++id) {
    raft::Group& group = replicas_[id].group;
    if (!group.is_complete()) continue;
    const raft::Index through = std::min(purge.through[id], replicas_[id].applied());
    if (is_forced) group.compact(std::min(through, group.not_pinned()));
    is_cut = is_cut && group.log().base().index >= through;
  }
  if (is_cut) purge.stage = Purge::Stage::cut;
}

void LogCompactor::compact() {
  // However small the budget of the logs is, refills may keep this much beyond it.
  constexpr std::size_t pinned_bytes_min = std::size_t{64} << 20;
  log_bytes_ = 0;
  for (Replica& replica : replicas_) {
    raft::Group& group = replica.group;
    if (group.is_complete()) group.compact(std::min(replica.applied(), group.replicated()));
    log_bytes_ += group.log().bytes();
  }
  log_bytes_ += payloads_.bytes_in_memory();
  const std::size_t budget = settings_.log_bytes;
  if (log_bytes_ > budget) cut_longest_logs(budget / 2, &raft::Group::not_pinned);
  // A refill that cannot keep up starts again. Its log would exhaust the leader's memory.
  const std::size_t limit = budget + std::max(2 * budget, pinned_bytes_min);
  if (log_bytes_ > limit) cut_longest_logs(limit, &raft::Group::commit);
}

// The followers of the other groups can still catch up without a snapshot.
void LogCompactor::cut_longest_logs(std::size_t bytes, raft::Index (raft::Group::*limit)() const) {
  if (log_bytes_ <= bytes) return;
  std::vector<Replica*> longest;
  log_bytes_ = payloads_.bytes_in_memory();
  for (Replica& replica : replicas_) {
    log_bytes_ += replica.group.log().bytes();
    if (replica.group.is_complete()) longest.push_back(&replica);
  }
  std::ranges::stable_sort(longest, std::greater{},
                           [](const Replica* each) { return each->group.log().bytes(); });
  for (Replica* const replica : longest) {
    if (log_bytes_ <= bytes) return;
    raft::Group& group = replica->group;
    log_bytes_ -= group.log().bytes() + payloads_.bytes_in_memory();
    group.compact(std::min(replica->applied(), (group.*limit)()));
    log_bytes_ += group.log().bytes() + payloads_.bytes_in_memory();
  }
}

}  // namespace naru::broker
