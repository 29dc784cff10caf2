// broker/replication/log/replica_writer.cpp
#include "broker/replication/log/replica_writer.hpp"

#include <algorithm>
#include <utility>

#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// Of the entries applied in one write, so that catching up does not stall the other groups.
constexpr std::size_t applied_bytes_max = std::size_t{2} << 20;
constexpr raft::Index shared_lookahead = 16;
// However small the budget of the logs is, refills may keep this much beyond it.
constexpr std::size_t pinned_bytes_min = std::size_t{64} << 20;

}  // namespace

ReplicaWriter::ReplicaWriter(ReplicationHost& host, const ReplicationSettings& settings,
                             std::deque<Replica>& replicas, const StoredLogs& logs)
    : host_(host),
      settings_(settings),
      replicas_(replicas),
      blocks_{logs.first_block, logs.next_block, logs.bytes},
      payloads_(logs) {}

void ReplicaWriter::defer_entries(Replica& replica) {
  Replica::Deferred& deferred = replica.deferred;
  deferred.through = std::max(deferred.through, replica.applied);
  for (; deferred.through < replica.deferrable(); ++deferred.through) {
    const raft::Entry& entry = replica.group.log().at(deferred.through + 1);
    if (!entry.data || !replica.machine.defer_entry(entry.data)) break;
    deferred.bytes += entry.bytes();
    deferring_.is_busy = true;
  }
  if (deferred.bytes > settings_.log_bytes / 16 / cluster::lane_count) deferred.is_due = true;
}

// The lanes take turns, so that no write is large.
void ReplicaWriter::age_deferred() {
  constexpr std::size_t ticks_max = 10;
  const bool is_busy = std::exchange(deferring_.is_busy, false);
  const std::size_t turn = ++deferring_.ticks % ticks_max;
  for (std::size_t id = 0; id < replicas_.size(); ++id) {
    Replica& replica = replicas_[id];
    if (replica.deferred.through > replica.applied && (!is_busy || id % ticks_max == turn))
      replica.deferred.is_due = true;
  }
}

bool ReplicaWriter::is_idle() const {
  const auto is_behind = [](const Replica& each) { return each.group.commit() > each.applied; };
  return !write_ && marked_.empty() && std::ranges::none_of(replicas_, is_behind);
}

void ReplicaWriter::mark(GroupId id) {
  Replica& replica = replicas_[id];
  defer_entries(replica);
  const bool has_work =
      replica.group.has_unsaved() || replica.must_apply() || !replica.work.empty();
  if (!has_work || is_marked_.test(id)) return;
  is_marked_.set(id);
  marked_.push_back(id);
}

bool ReplicaWriter::admit(const raft::Append& append) {
  if (write_ && received_.total() > settings_.unsaved_bytes) return false;
  for (const raft::Entry& entry : append.entries) received_.add(entry);
  return true;
}

Duration ReplicaWriter::waited() const { return write_ ? host_.now() - write_->since : Duration{}; }

void ReplicaWriter::write() {
  const bool purges = purge_ && purge_->stage == Purge::Stage::cut;
  if (write_ || (marked_.empty() && !purges)) return;
  if (purges) purge_->stage = Purge::Stage::writing;
  is_marked_.reset();
  received_ = {};
  stores_payloads_ = false;
  Write next{{}, {}, {}, host_.now()};
  LogBlock block;
  EntryBytes applying;
  for (const GroupId id : std::exchange(marked_, {})) {
    Part part;
    part.id = id;
    GroupSave save{id, {}, {}};
    if (!prepare(part, save, applying)) continue;
    next.parts.push_back(std::move(part));
    block.saves.push_back(std::move(save));
  }
  if (next.parts.empty() && !purges) return;
  next.shares_messages = applying.has_payloads();
  const bool is_checkpoint = purges || is_checkpoint_due();
  if (is_checkpoint) {
    cut_longest_logs(settings_.log_bytes / 8, &raft::Group::not_pinned);
    add_checkpoint(block);
    next.rows.erase_range(storage::Family::log, block_key(blocks_.first), block_key(blocks_.next));
    blocks_.first = blocks_.next;
    blocks_.bytes = 0;
  }
  blocks_.bytes += payloads_.write(block, is_checkpoint, next.rows);
  ++blocks_.next;
  std::size_t bytes = applying.total();
  for (const GroupSave& save : block.saves) {
    for (const raft::Entry& entry : save.raft.entries) bytes += entry.bytes();
  }
  next.saves = std::move(block);
  encode(write_.emplace(std::move(next)), bytes);
}

void ReplicaWriter::encode(Write& write, std::size_t bytes) {
  const auto work = [this, &write, compresses = blocks_.are_compressed](std::size_t job) {
    if (job != 0) return encode_part(write.parts[job - 1]);
    write.block = encode_block(write.saves);
    write.plain_bytes = write.block.size();
    if (compresses) compress_block(write.block);
  };
  const auto finish = [this, &write] {
    for (const Part& part : write.parts) {
      if (!part.is_readable)
        host_.fail(
            {Errc::newer, "group " + std::to_string(part.id) + " has an unreadable log entry"});
    }
    write.saves = {};  // Only this thread may release shared payloads.
    blocks_.bytes += write.plain_bytes;
    submit(write, false);
  };
  const std::size_t jobs = 1 + write.parts.size();
  if (bytes > settings_.parallel_bytes) return host_.run_in_parallel(jobs, work, finish);
  for (std::size_t job = 0; job < jobs; ++job) work(job);
  finish();
}

void ReplicaWriter::encode_part(Part& part) const {
  if (part.deferred.empty()) return;
  StateMachine& machine = replicas_[part.id].machine;
  for (const auto& [data, time] : std::exchange(part.deferred, {}))
    part.is_readable = part.is_readable && machine.prepare_entry(*data, time);
  machine.write(part.encoded);
}

// Returns false if the group has nothing to write.
bool ReplicaWriter::prepare(Part& part, GroupSave& save, EntryBytes& applying) {
  Replica& replica = replicas_[part.id];
  for (const auto& each : std::exchange(replica.work.when_idle, {})) each();
  if (!replica.is_loading) prepare_work(replica, part);
  if (std::exchange(replica.is_newly_loaded, false)) part.applied = replica.applied;
  if (replica.group.is_complete() && replica.must_apply()) prepare_entries(replica, part, applying);
  if (!part.has_rows && !part.applied && !replica.group.has_unsaved()) {
    mark(part.id);  // It may have found the budget used up.
    return false;
  }
  save.raft = replica.group.begin_save();
  save.applied = part.applied;
  return true;
}

// The erasure is written alone, so that it is complete before the first chunk is prepared.
void ReplicaWriter::prepare_work(Replica& replica, Part& part) {
  Replica::Work& work = replica.work;
  if (std::exchange(work.erases, false)) {
    replica.machine.prepare_erase();
    replica.applied = 0;
    replica.deferred = {};
    part.has_rows = true;
  } else if (work.chunk) {
    if (work.stores_payloads && std::exchange(stores_payloads_, true)) return mark(part.id);
    part.has_rows = true;
    part.on_chunk = std::exchange(work.on_chunk, {});
    const bool is_valid = replica.machine.prepare_chunk(*work.chunk, work.shift);
    work.chunk.reset();
    if (!is_valid) host_.fail({Errc::newer, "a snapshot from another node cannot be read"});
  }
}

void ReplicaWriter::prepare_entries(Replica& replica, Part& part, EntryBytes& applying) {
  const bool are_deferred = replica.deferred.through >= replica.deferrable();
  const raft::Index last = are_deferred ? replica.deferred.through : replica.group.commit();
  // A lane that is a little short of a payload of this write goes on to it, beyond the budget.
  raft::Index shared_through = 0;
  const raft::Index last_near = std::min(last, replica.applied + shared_lookahead);
  for (raft::Index index = replica.applied + 1; index <= last_near && applying.has_payloads();
       ++index) {
    const raft::Entry& entry = replica.group.log().at(index);
    if (applying.covers(entry)) {
      shared_through = index;
    } else if (entry.bytes_with_attachment() > applied_bytes_max / cluster::lane_count) {
      break;
    }
  }
  for (raft::Index index = replica.applied + 1;
       index <= last && (applying.total() < applied_bytes_max || index <= shared_through);
       ++index) {
    const raft::Entry& entry = replica.group.log().at(index);
    applying.add(entry);
    part.applied = index;
    if (!entry.data) continue;
    part.has_rows = true;
    if (are_deferred) {
      part.deferred.emplace_back(entry.data, entry.time);
    } else if (!replica.machine.prepare_entry(*entry.data, entry.time)) {
      part.is_readable = false;
    }
  }
  if (part.applied >= replica.deferred.through) replica.deferred = {replica.deferred.through};
}

// Every commit waits for a checkpoint, so it must be small. Long logs get time to be sent to their
// followers before they are cut for one.
bool ReplicaWriter::is_checkpoint_due() const {
  if (log_bytes_ > settings_.log_bytes / 8) {
    return blocks_.bytes > 2 * (log_bytes_ + settings_.log_bytes);
  }
  return blocks_.bytes > 4 * log_bytes_ + settings_.log_bytes / 32;
}

// Replaces the saves in the block by every group as a whole.
void ReplicaWriter::add_checkpoint(LogBlock& block) {
  std::vector<std::optional<raft::Index>> applied(cluster::group_count);
  for (const GroupSave& save : block.saves) applied[save.group] = save.applied;
  block.saves.clear();
  for (GroupId id = 0; id < cluster::group_count; ++id) {
    const raft::Group& group = replicas_[id].group;
    const raft::Log& log = group.log();
    GroupSave& save = block.saves.emplace_back();
    save = {
        id, {group.state(), log.base().index + 1, {}}, applied[id].value_or(replicas_[id].applied)};
    for (raft::Index index = save.raft.first; index <= log.last().index; ++index) {
      save.raft.entries.push_back(log.at(index));
    }
  }
}

void ReplicaWriter::submit(Write& write, bool resumes) {
  std::vector<storage::CommitUnit> units;
  units.reserve(last_units_ + last_units_ / 4);
  for (Part& part : write.parts) {
    const std::size_t before = units.size();
    if (part.has_rows && part.encoded.empty()) replicas_[part.id].machine.write(units);
    std::ranges::move(std::exchange(part.encoded, {}), std::back_inserter(units));
    part.units = units.size() - before;
  }
  if (write.shares_messages) {
    std::vector<std::size_t> counts;
    std::ranges::transform(write.parts, std::back_inserter(counts), &Part::units);
    write.order = group_by_message(units, counts);
  }
  for (storage::CommitUnit& unit : units) unit.joins_next = true;
  units.emplace_back().rows = write.rows;
  units.back().rows.put(storage::Family::log, block_key(blocks_.next - 1), write.block);
  last_units_ = write.units = units.size();
  write.has_failed = false;
  host_.submit(std::move(units), resumes);
}

std::vector<GroupId> ReplicaWriter::on_outcomes(
    const std::vector<storage::CommitOutcome>& outcomes) {
  NARU_CHECK(write_ && outcomes.size() == write_->units);  // They were one batch.
  write_->has_failed = outcomes.back().failure.has_value();
  if (write_->has_failed) return {};
  const std::vector<Part> parts = std::move(write_->parts);
  std::vector<storage::CommitOutcome> by_lane(write_->order.size());
  for (std::size_t i = 0; i < by_lane.size(); ++i) by_lane[write_->order[i]] = outcomes[i];
  write_.reset();
  if (purge_ && purge_->stage == Purge::Stage::writing) {
    purge_->done();
    purge_.reset();
  }
  std::vector<GroupId> written;
  std::span<const storage::CommitOutcome> rest{by_lane.empty() ? outcomes : by_lane};
  for (const Part& part : parts) {
    Replica& replica = replicas_[part.id];
    if (part.has_rows) replica.machine.apply(rest.first(part.units));
    rest = rest.subspan(part.units);
    replica.applied = part.applied.value_or(replica.applied);
    replica.group.end_save(host_.now());
    if (part.on_chunk) part.on_chunk();
    written.push_back(part.id);
  }
  return written;
}

void ReplicaWriter::tick() {
  if (write_ && write_->has_failed) submit(*write_, true);
  age_deferred();
  if (purge_ && purge_->stage == Purge::Stage::cutting) cut_logs(*purge_);
  compact();
}

void ReplicaWriter::purge(std::function<void()> done) {
  std::vector<raft::Index> through;
  std::ranges::transform(replicas_, std::back_inserter(through), &Replica::applied);
  purge_ = Purge{std::move(done), std::move(through), host_.now()};
}

// A witness can send no snapshot, so it keeps the entries that a replica lacks.
void ReplicaWriter::cut_logs(Purge& purge) {
  constexpr Seconds catch_up_time{3};
  const bool is_forced = !settings_.is_witness && host_.now() - purge.since > catch_up_time;
  bool is_cut = true;
  for (GroupId id = 0; id < cluster::lane_count; ++id) {
    raft::Group& group = replicas_[id].group;
    if (!group.is_complete()) continue;
    const raft::Index through = std::min(purge.through[id], replicas_[id].applied);
    if (is_forced) group.compact(std::min(through, group.not_pinned()));
    is_cut = is_cut && group.log().base().index >= through;
  }
  if (is_cut) purge.stage = Purge::Stage::cut;
}

void ReplicaWriter::compact() {
  log_bytes_ = 0;
  for (Replica& replica : replicas_) {
    raft::Group& group = replica.group;
    if (group.is_complete()) group.compact(std::min(replica.applied, group.replicated()));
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
void ReplicaWriter::cut_longest_logs(std::size_t bytes, raft::Index (raft::Group::*limit)() const) {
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
    group.compact(std::min(replica->applied, (group.*limit)()));
    log_bytes_ += group.log().bytes() + payloads_.bytes_in_memory();
  }
}

}  // namespace naru::broker
