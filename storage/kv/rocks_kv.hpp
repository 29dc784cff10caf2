// storage/kv/rocks_kv.hpp
//
// RocksKv is the KvStore on disk: one RocksDB, one column family for each Family.
//
// Edge: files, and RocksDB's two background threads. Lives on: reads and stats() on any thread;
// commit() on one thread at a time; flushes and compactions beside it.
// Owned by the composition root; must outlive its iterators. Holds the RowFilter by pointer.
// Bounded by the options below, all of which scale down with the file system.
//
// A full disk: commit() looks for room before it writes, so that a batch is refused whole with
// no_space and nothing of it is on disk; the next commit that finds room succeeds. A file of
// spare bytes ("spare") covers whoever else takes the room in between. A flush in the background
// that ran out of room is tried again by the commit that finds it.
// A batch that deletes stream records may use the spare bytes, and so may compact().
// After any error but no_space commits are refused for good: the log's end is in doubt.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "storage/base/clock.hpp"
#include "storage/kv/kv_store.hpp"
#include "storage/kv/row_filter.hpp"

namespace naru::storage {

struct ReadError {
  enum class Kind : std::uint8_t {
    other,          // Such as too many open files.
    damaged_blob,   // Deleting its row removes it.
    damaged_table,  // RocksDB can neither compact nor delete it.
  };
  Kind kind = Kind::other;
  std::string text;
  std::optional<Family> family{};  // Not known for a compaction.
  Bytes key{};                     // The unreadable row is this one or the next.

  // Only RocksDB's message tells the kinds apart.
  static Kind kind_of(std::string_view text);
};

struct RocksOptions {
  // Must exist but for its last part. No other program may write to it.
  std::string directory;
  // Of all write buffers together; 0: a 16th of the free space, 2 to 64 MiB, and at most an eighth
  // of the memory there is for everything.
  std::uint64_t write_buffer_bytes = 0;
  std::uint64_t memory_bytes = 0;  // 0: as much as one likes.
  // When the log outgrows this, what keeps it alive is flushed; 0: twice the write buffers.
  std::uint64_t wal_bytes_max = 0;
  // Bytes set aside for a write that began, and for the flush after a deletion. Should exceed the
  // largest batch. 0: a quarter more than the write buffers, at most 4 MiB.
  std::uint64_t spare_bytes = 0;
  std::size_t cache_bytes = std::size_t{8} << 20;
  int open_files_max = 256;
  // Asked about rows of journal and stream when files are written. May be null.
  const RowFilter* filter = nullptr;
  const RowFilter* stream_filter = nullptr;  // If set, it replaces `filter` for the streams.
  // RocksDB's warnings (1), errors (2) and last words (3). From any thread; must not call back.
  std::function<void(int severity, std::string_view text)> on_warning;
  // Gets every failed read of an open RocksKv, in the same way.
  std::function<void(const ReadError&)> on_read_error;
  // Set if the machine has stopped with unsynced writes, whose pages reach the disk in any order.
  bool has_unsynced_log = false;
  Duration sync_mark_interval{0};  // See SyncMark.
  // Tests only: the file system of PowerLossFs, in place of the machine's.
  std::shared_ptr<void> file_system;
};

class RocksKv final : public KvStore {
 public:
  struct Stats {
    std::uint64_t wal_bytes = 0;         // Log files that are still needed.
    std::uint64_t logged_bytes = 0;      // Ever, by this process.
    std::uint64_t stream_deletions = 0;  // Ranges, by this process.
    std::uint64_t write_buffer_bytes = 0;
    std::uint64_t live_bytes = 0;      // An estimate, without the log.
    std::uint64_t free_bytes = 0;      // Of the file system, for this user.
    std::uint64_t write_rate_max = 0;  // Bytes a second while RocksDB slows writes; else 0.
    bool writes_stopped = false;       // RocksDB makes commits wait.
  };

  // Errc::corrupt: damaged, the only case in which a new store may take its place. busy: another
  // process has it. newer: a later release wrote it. All failures leave the files as they were.
  static Result<std::unique_ptr<RocksKv>> open(const RocksOptions& options);
  ~RocksKv() override;

  Result<std::optional<Bytes>> get(Family family, BytesView key,
                                   Reach reach = Reach::disk) const override;
  void get_many(Family family, std::span<const Bytes> keys, Reach reach,
                std::vector<Result<std::optional<Bytes>>>& out) const override;
  std::unique_ptr<KvIterator> scan(Family family, BytesView from, BytesView to) const override;
  // The same, with the rows of erased ranges that still take space. It reports no error.
  std::unique_ptr<KvIterator> scan_with_erased(Family family, BytesView from, BytesView to) const;
  // REQUIRES: no put_numbered; the committer has replaced it.
  Result<void> commit(const Batch& batch, Durability durability) override;

  Result<void> sync_wal();  // Makes every commit so far survive power loss.
  Result<void> flush();     // Moves the write buffers into files.
  // Returns true if another program has deleted a log. Its commits are then flushed, and later ones
  // go to a new log. The destructor calls it too.
  Result<bool> replace_lost_log();
  // Rewrites the tables of a range; what the filter drops and deletions cover is gone after it.
  // It copies no blob, and deletes the blob files that only such rows used.
  Result<void> compact(Family family, BytesView from, BytesView to,
                       std::atomic<bool>* is_cancelled = nullptr);
  // Rewrites the oldest blob files, as far as at least `garbage_min` of their bytes are unused.
  Result<void> collect_blobs(Family family, double garbage_min, std::atomic<bool>& is_cancelled);
  // Removes the files that hold nothing but keys of the range, from and to included. Rows of the
  // range may remain in other files. Never use on rows that an iterator still needs.
  Result<void> drop_files(Family family, BytesView from, BytesView to);
  // A step through the tables of the journal that end in [from, to): rewrites the first whose last
  // row is no longer wanted, without what the filter drops. That row is a sample: the more of a
  // table is needed, the likelier it is left alone. Gives the `from` of the next step; empty at the
  // end, and on a disk without room for a table. May run beside commits.
  Result<Bytes> sweep_journal(BytesView from, BytesView to);
  // Replaces all log, table and blob files, so that none holds a value that was deleted,
  // overwritten or filtered before the call. It works in steps that fit the free space. May run
  // beside commits. Fails soon after `is_cancelled` is set.
  Result<void> scrub(std::atomic<bool>& is_cancelled);
  // A copy of everything committed, by hard links where it can. `directory` must not exist.
  Result<void> checkpoint(const std::string& directory);

  Stats stats() const;
  struct FamilyStats {
    std::string name;
    std::uint64_t rows = 0;   // An estimate.
    std::uint64_t bytes = 0;  // In files and write buffers.
    std::uint64_t table_bytes = 0;
  };
  std::vector<FamilyStats> family_stats() const;  // By Family.

 private:
  struct Parts;
  explicit RocksKv(std::unique_ptr<Parts> parts);

  std::unique_ptr<Parts> parts_;
};

}  // namespace naru::storage
