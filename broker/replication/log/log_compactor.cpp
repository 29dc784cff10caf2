// broker/replication/log/log_compactor.cpp
#include "broker/replication/log/log_compactor.hpp"

#include <algorithm>

namespace naru::broker {

Bytes LogCompactor::add_block(LogBlock& block, storage::Batch& rows) {
  const bool purges = needs_block();
  if (purge_ && purges) purge_->stage = Purge::Stage::writing;
  const bool is_checkpoint = purges || is_checkpoint_due();
  if (is_checkpoint) {
    cut_longest_logs(settings_.log_bytes / 8, &raft::Group::not_pinned);
    add_checkpoint(block);
    rows.erase_range(storage::Family::log, block_key(blocks_.first), block_key(blocks_.next));
    blocks_.first = blocks_.next;
    blocks_.bytes = 0;
  }
  blocks_.bytes += payloads_.write(block, is_checkpoint, rows);
  return block_key(blocks_.next++);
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
}

// Every commit waits for a checkpoint, so it must be small. Long logs get time to be sent to their
// followers before they are cut for one.
bool LogCompactor::is_checkpoint_due() const {
  if (log_bytes_ > settings_.log_bytes / 8) {
    return blocks_.bytes > 2 * (log_bytes_ + settings_.log_bytes);
  }
  return blocks_.bytes > 4 * log_bytes_ + settings_.log_bytes / 32;
}

// Replaces the saves in the block by every group as a whole.
void LogCompactor::add_checkpoint(LogBlock& block) {
  std::vector<std::optional<raft::Index>> applied(cluster::group_count);
  for (const GroupSave& save : block.saves) applied[save.group] = save.applied;
  block.saves.clear();
  for (GroupId id = 0; id < cluster::group_count; ++id) {
    const raft::Group& group = replicas_[id].group;
    const raft::Log& log = group.log();
    GroupSave& save = block.saves.emplace_back();
    save = {id,
            {group.state(), log.base().index + 1, {}},
            applied[id].value_or(replicas_[id].applied())};
    for (raft::Index index = save.raft.first; index <= log.last().index; ++index) {
      save.raft.entries.push_back(log.at(index));
    }
  }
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
