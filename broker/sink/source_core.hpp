// broker/sink/source_core.hpp
//
// SourceCore leads one source: which of its records are becoming publishes, how far each partition
// is done with without a gap, and what follows when one of them could not be stored.
//
// Sans-IO:    records, outcomes and time go in; next() says what to do, until it says nothing.
// Lives on:   the source's thread. Not thread-safe.
// Owned by:   its edge (broker/sink/kafka/source_link.hpp) or a test.
// Bounded by: records_max under way; beyond it asks for no more.
//
// A record that could not be stored is read again, with the later ones of its partition, once none
// of them is in flight. That keeps their order. Each start or restart of reading begins with a
// PositionCheck.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <variant>
#include <vector>

#include "broker/sink/source_position_check.hpp"
#include "storage/base/back_off.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

struct SourceSettings {
  std::uint64_t records_max = 1'000;
};

struct SourcePlace {
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  std::uint64_t run = 0;  // Of reading that partition: rises with each new beginning.
  bool operator==(const SourcePlace&) const = default;
};

using SourcePositions = std::map<std::int32_t, SourcePosition>;  // By partition.

struct SourceCounters {
  std::uint64_t published = 0;  // Records that came twice included.
  std::uint64_t buried = 0;     // Made dead letters.
  std::uint64_t lost = 0;       // Offsets that Kafka deleted before they were read.
};

class SourceCore {
 public:
  enum class State : std::uint8_t { connecting, receiving, stalled };

  struct Seek {  // Read that partition again, from there.
    std::int32_t partition = 0;
    SourceStart to;
  };
  struct Commit {  // Of partitions, the offset that follows what is done.
    SourcePositions positions;
  };
  struct Hold {  // Pause all partitions, or go on. That throws away what was read ahead.
    bool on = false;
  };
  struct Truncation {  // Report that the log no longer reaches the position that was read.
    std::int32_t partition = 0;
    std::int64_t from = 0, to = 0;  // The old offset and the new one.
  };
  using Action = std::variant<Seek, Commit, Hold, Truncation>;

  SourceCore(SourceSettings settings, Rng rng) : settings_(settings), rng_(rng) {}

  void begin(Instant now) { since_ = reached_at_ = now; }
  std::optional<Action> next(Instant now);
  Instant next_deadline() const { return deadline_; }

  void on_reached(bool reached, Instant now);  // Whether the cluster answers; once a second.
  // The group has assigned these partitions, or none. Returns where to begin reading each; a
  // negative offset means at the oldest record.
  std::vector<SourcePlace> on_joined(const SourcePositions& committed);
  // The partition's log may have changed since its last record was fetched.
  void on_interrupted(std::int32_t partition, Instant now);
  void on_revoked(std::int32_t partition) { partitions_.erase(partition); }
  void on_fault(BytesView why, Instant now);  // Of the topic, until a record comes.
  void on_trouble(BytesView why) { trouble_ = why; }
  // Whether to ask Kafka's client for what it has: else that waits there. Paused partitions bring
  // no records, and the group still has to hear from us.
  bool polls() const { return holds_ || under_way_ < settings_.records_max; }
  bool holds() const { return holds_; }
  // Returns true if on_log_start() must precede take() or on_partition_end() for `offset`. Only
  // skipped offsets below the log start count as lost. The others are transaction markers, or
  // aborted or compacted records.
  bool needs_log_start(std::int32_t partition, std::int64_t offset) const;
  void on_log_start(std::int32_t partition, std::int64_t offset);
  // The partition has no more records before `offset`.
  void on_partition_end(std::int32_t partition, std::int64_t offset, Instant now);
  // Where it is; nothing: it was published before or will come again.
  std::optional<SourcePlace> take(std::int32_t partition, const RecordMark& record, Instant now);
  enum class Outcome : std::uint8_t { published, buried, failed };
  void on_done(const SourcePlace& place, Outcome outcome, BytesView why, Instant now);
  // What may be committed now, whatever the time.
  SourcePositions done() const;
  // Returns the number of offsets below `end` that are not processed yet. `position` is the
  // consumer's, which also passes transaction markers.
  std::uint64_t lag_of(std::int32_t partition, std::int64_t position, std::int64_t end) const;
  std::vector<std::int32_t> partitions() const;

  State state() const { return state_; }
  Instant since() const { return since_; }
  const Bytes& last_error() const { return last_error_; }
  const SourceCounters& counters() const { return counters_; }
  std::uint64_t under_way() const { return under_way_; }

 private:
  // A record, or the last of a range of skipped offsets.
  struct Row {
    std::int64_t offset = 0;
    bool is_done = false;
    std::uint64_t lost = 0;  // Counted when `done` passes the row, so that a retry counts it once.
    std::optional<RecordMark> record{};
  };
  struct Partition {
    std::deque<Row> rows;  // Read and not done with, but for what is behind such a one.
    SourcePosition done, committed;
    std::int64_t next = -1;  // The offset after the last row; negative until one is known.
    std::int64_t log_start = -1;
    std::size_t open = 0;  // Rows without an outcome.
    std::uint64_t run = 0;
    std::optional<Instant> retry_at;     // Set when the partition must be read again from `done`.
    std::optional<PositionCheck> check;  // Set until `done` has been found in the log.
  };

  // Moves the partition's next offset to `offset`, where `record` or the end is. Returns null if
  // the partition is not assigned or will be read again, or if the record was read before.
  Partition* advance_to(std::int32_t partition, std::int64_t offset, const RecordMark* record,
                        Instant now);
  // Returns true if the check has ended before `offset`.
  bool check_position(std::int32_t partition, std::int64_t offset, const RecordMark* record,
                      Instant now);
  SourceStart begin_run(Partition& of);
  void pop_done_rows(Partition& of);
  void judge(Instant now);
  void enter(State state, BytesView why, Instant now);
  void wait_until(Instant at) { deadline_ = std::min(deadline_, at); }

  const SourceSettings settings_;
  Rng rng_;
  BackOff back_off_{Millis{100}, Seconds{5}};
  State state_ = State::connecting;
  Instant since_{}, reached_at_{}, taken_at_{}, commit_at_{}, deadline_ = Instant::never();
  Bytes last_error_, trouble_, fault_, failure_;
  bool has_joined_ = false, holds_ = false;
  std::map<std::int32_t, Partition> partitions_;
  std::vector<Truncation> truncations_;  // Not yet returned by next().
  std::uint64_t runs_ = 0, under_way_ = 0;
  SourceCounters counters_;
};

}  // namespace naru::broker
