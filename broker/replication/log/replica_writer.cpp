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

}  // namespace

ReplicaWriter::ReplicaWriter(ReplicationHost& host, const ReplicationSettings& settings,
                             std::deque<Replica>& replicas, const StoredLogs& logs)
    : host_(host),
      settings_(settings),
      replicas_(replicas),
      deferral_(settings, replicas),
      compactor_(host, settings, replicas, logs),
      pace_(settings.raft.election_timeout, settings.settle_time, host.now()) {}

bool ReplicaWriter::is_idle() const {
  const auto is_behind = [](const Replica& each) { return each.group.commit() > each.applied(); };
  return !write_ && marked_.empty() && std::ranges::none_of(replicas_, is_behind);
}

void ReplicaWriter::mark(GroupId id) {
  Replica& replica = replicas_[id];
  deferral_.defer_entries(replica);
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

bool ReplicaWriter::is_stalled() const { return waited() > pace_.stall_time(); }

void ReplicaWriter::write() {
  const bool needs_block = compactor_.needs_block() || pace_.needs_write(host_.now());
  if (write_ || (marked_.empty() && !needs_block)) return;
  is_marked_.reset();
  received_ = {};
  stores_payloads_ = false;
  Write next{{}, {}, {}, {}, host_.now()};
  LogBlock block;
  EntryBytes applying;
  next.parts.reserve(marked_.size());
  block.saves.reserve(marked_.size());
  const std::vector<GroupId> marked = marked_;
  marked_.clear();
  for (const GroupId id : marked) {
    Part part;
    part.id = id;
    GroupSave save{id, {}, {}};
    if (!prepare(part, save, applying)) continue;
    next.parts.push_back(std::move(part));
    block.saves.push_back(std::move(save));
  }
  if (next.parts.empty() && !needs_block) return;
  next.shares_messages = applying.has_payloads();
  next.key = compactor_.add_block(block, next.rows);
  next.batches = take_batches(block);
  std::size_t bytes = applying.total();
  for (const GroupSave& save : block.saves) {
    for (const raft::Entry& entry : save.raft.entries) bytes += entry.bytes();
  }
  next.saves = std::move(block);
  encode(write_.emplace(std::move(next)), bytes);
}

void ReplicaWriter::encode(Write& write, std::size_t bytes) {
  const auto work = [&write](std::size_t job) {
    if (job != 0) {
      if (const auto& encode_rows = write.parts[job - 1].job.encode) encode_rows();
      return;
    }
    write.block = encode_block(write.saves);
    write.plain_bytes = write.block.size() + write.batches.plain_bytes;
    compress_block(write.block);
    add_batches(std::exchange(write.batches, {}), write.block);
  };
  const auto finish = [this, &write] {
    for (const Part& part : write.parts) {
      if (!part.is_readable || (part.job.prepare && !part.job.prepare()))
        host_.fail(
            {Errc::newer, "group " + std::to_string(part.id) + " has an unreadable log entry"});
    }
    write.saves = {};  // Only this thread may release shared payloads.
    submit(write, false);
  };
  const std::size_t jobs = 1 + write.parts.size();
  if (bytes > settings_.parallel_bytes) return host_.run_in_parallel(jobs, work, finish);
  for (std::size_t job = 0; job < jobs; ++job) work(job);
  finish();
}

// Returns false if the group has nothing to write.
bool ReplicaWriter::prepare(Part& part, GroupSave& save, EntryBytes& applying) {
  Replica& replica = replicas_[part.id];
  for (const auto& each : std::exchange(replica.work.when_idle, {})) each();
  if (!replica.is_loading) prepare_work(replica, part);
  if (std::exchange(replica.is_newly_loaded, false)) part.applied = replica.applied();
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
    replica.positions.restart(0);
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
  const bool are_deferred = replica.positions.deferred() >= replica.deferrable();
  const raft::Index last = are_deferred ? replica.positions.deferred() : replica.group.commit();
  // A lane that is a little short of a payload of this write goes on to it, beyond the budget.
  raft::Index shared_through = 0;
  const raft::Index last_near = std::min(last, replica.applied() + shared_lookahead);
  for (raft::Index index = replica.applied() + 1; index <= last_near && applying.has_payloads();
       ++index) {
    const raft::Entry& entry = replica.group.log().at(index);
    if (applying.covers(entry)) {
      shared_through = index;
    } else if (entry.bytes_with_attachment() > applied_bytes_max / cluster::lane_count) {
      break;
    }
  }
  constexpr raft::Index usual_entries_max = 64;
  part.entries.reserve(
      static_cast<std::size_t>(std::min(last - replica.applied(), usual_entries_max)));
  for (raft::Index index = replica.applied() + 1;
       index <= last && (applying.total() < applied_bytes_max || index <= shared_through);
       ++index) {
    const raft::Entry& entry = replica.group.log().at(index);
    applying.add(entry);
    replica.positions.write(index, replica.group);
    part.applied = index;
    if (!entry.data) continue;
    part.has_rows = true;
    part.entries.emplace_back(entry.data, entry.time);
    if (!are_deferred && !replica.machine.prepare_entry(*entry.data, entry.time))
      part.is_readable = false;
  }
  if (are_deferred && !part.entries.empty())
    part.job = replica.machine.prepare_deferred(part.entries);
  if (part.applied >= replica.positions.deferred()) replica.deferred = {};
}

void ReplicaWriter::submit(Write& write, bool resumes) {
  std::vector<storage::CommitUnit> units;
  units.reserve(last_units_ + last_units_ / 4);
  for (Part& part : write.parts) {
    const std::size_t before = units.size();
    if (part.has_rows) replicas_[part.id].machine.write(units);
    part.units = units.size() - before;
  }
  if (write.shares_messages) {
    std::vector<std::size_t> counts;
    std::ranges::transform(write.parts, std::back_inserter(counts), &Part::units);
    write.order = group_by_message(units, counts);
  }
  for (storage::CommitUnit& unit : units) unit.joins_next = true;
  units.emplace_back().rows = write.rows;
  units.back().rows.put(storage::Family::log, write.key, write.block);
  last_units_ = write.units = units.size();
  write.has_failed = false;
  host_.submit(std::move(units), resumes);
}

std::vector<GroupId> ReplicaWriter::on_outcomes(
    const std::vector<storage::CommitOutcome>& outcomes) {
  NARU_CHECK(write_ && outcomes.size() == write_->units);  // They were one batch.
  write_->has_failed = outcomes.back().failure.has_value();
  if (write_->has_failed) {
    pace_.ignore_write();
    return {};
  }
  pace_.on_written(host_.now(), waited());
  const std::vector<Part> parts = std::move(write_->parts);
  std::vector<storage::CommitOutcome> by_lane(write_->order.size());
  for (std::size_t i = 0; i < by_lane.size(); ++i) by_lane[write_->order[i]] = outcomes[i];
  compactor_.on_block_written(write_->plain_bytes);
  write_.reset();
  std::vector<GroupId> written;
  std::span<const storage::CommitOutcome> rest{by_lane.empty() ? outcomes : by_lane};
  for (const Part& part : parts) {
    Replica& replica = replicas_[part.id];
    if (part.has_rows) replica.machine.apply(rest.first(part.units));
    rest = rest.subspan(part.units);
    if (part.applied) replica.positions.apply(*part.applied);
    replica.group.end_save(host_.now());
    if (part.on_chunk) part.on_chunk();
    written.push_back(part.id);
  }
  return written;
}

void ReplicaWriter::tick(bool compacts) {
  pace_.tick(host_.now(), waited());
  if (write_ && write_->has_failed) submit(*write_, true);
  if (!compacts) return;
  deferral_.age_deferred();
  compactor_.tick();
}

}  // namespace naru::broker
