// storage/kv/rocks_kv_parts.hpp
//
// What the rocks_kv*.cpp files share and nobody else may see: RocksDB's types.
//
// Edge. Lives on the threads rocks_kv.hpp names. Owned by RocksKv.
#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/compaction_filter.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/options.h>
#include <rocksdb/sst_partitioner.h>
#include <rocksdb/write_batch.h>
#include <rocksdb/write_buffer_manager.h>

#include <array>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "storage/kv/rocks_kv.hpp"
#include "storage/kv/rocks_kv_spare.hpp"
#include "storage/kv/sync_mark.hpp"

namespace naru::storage {

// By Family, as in batch.hpp. The log uses "default", which every RocksDB has.
inline constexpr std::array<const char*, family_count_with_log> family_names = {
    "journal", "session", "cursor", "inbound", "retained", "ledger", "stream", "meta", "default"};

inline rocksdb::Slice to_slice(BytesView bytes) { return {bytes.data(), bytes.size()}; }
inline BytesView to_view(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

// At run time: never Errc::corrupt, which would invite to replace the store.
Error to_error(const rocksdb::Status& status, const char* what);
Error to_open_error(const rocksdb::Status& status, const std::string& directory);

using ErrorOf = std::function<Error(const rocksdb::Status&, const char* what, BytesView key)>;
Result<std::optional<Bytes>> to_answer(const rocksdb::Status& status,
                                       const rocksdb::PinnableSlice& value, BytesView key,
                                       const ErrorOf& error_of);
std::unique_ptr<KvIterator> make_iterator(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                                          BytesView from, BytesView to, ErrorOf error_of,
                                          bool with_erased = false);

// What RocksDB's background threads need to know of the store's own work.
struct Upkeep {
  std::function<void(const ReadError&)> on_read_error;
  std::atomic<bool> is_scrubbing{false};  // Set while a scrub rewrites the tables.
  // The bytes of packs that a scrub's filter may still write. Without any, it reads no pack.
  std::atomic<std::int64_t> pack_budget{0};
  std::atomic<bool> has_met_damage{false};  // Set by a compaction; never cleared.
  std::atomic<int> waiting{0};  // Manual compactions in progress, and a store that is closing.
};

// The options with nothing left to choose.
struct Sizes {
  std::size_t write_buffers;
  std::uint64_t wal_max;
  std::uint64_t spare;
};
Sizes sizes_for(const RocksOptions& options);
rocksdb::DBOptions db_options(const RocksOptions& options, const Sizes& sizes);
// By Family.
std::vector<rocksdb::ColumnFamilyDescriptor> family_descriptors(
    const Sizes& sizes, const std::shared_ptr<rocksdb::Cache>& cache);
// RocksDB would start afresh where only the pointer to the manifest is lost, and delete the rows.
// A lone manifest, though, is a first start that was cut off.
bool lost_its_pointer(const std::string& directory);

std::shared_ptr<rocksdb::CompactionFilterFactory> make_filter_factory(const RowFilter& filter,
                                                                      Family family,
                                                                      Upkeep& upkeep);
// Decides how the store goes on after a flush or a compaction has failed.
std::shared_ptr<rocksdb::EventListener> make_error_listener(Upkeep& upkeep);
// Has every table rewritten on its way to level 1, which drops the deletions that cover nothing.
std::shared_ptr<rocksdb::SstPartitionerFactory> make_first_level_rewriter();

struct RocksKv::Parts {
  ~Parts();

  rocksdb::ColumnFamilyHandle* family(Family which) const {
    return families[static_cast<std::size_t>(which)];
  }

  void add(const Batch::Change& change);      // To `batch`.
  Result<void> write(Durability durability);  // What is in `batch`.

  // Deletes the blob files of the journal if no table refers to any of them.
  Result<void> release_journal_blobs();
  // Also copies the blobs of the oldest files, whose share of all blob files is `blob_share`.
  Result<void> compact(Family which, BytesView from, BytesView to, double blob_share,
                       std::atomic<bool>* is_cancelled);
  // Replaces the blob files up to the number `last`, a few at a time.
  Result<void> replace_blobs(Family which, std::uint64_t last, std::atomic<bool>& is_cancelled);
  Result<void> replace_tables(Family which, std::atomic<bool>& is_cancelled);
  ErrorOf reporter(Family which) const;  // Also passes the error to on_read_error.
  void stop_awaiting_compactions();
  bool has_room_for(const Batch& changes, bool deletes_records);
  void count_deletion(const Batch::Change& change);

  // Members in the order in which they must outlive one another.
  Upkeep upkeep;
  std::shared_ptr<SpareFileSystem> file_system;
  std::unique_ptr<rocksdb::Env> env;
  std::shared_ptr<rocksdb::WriteBufferManager> write_buffers;
  std::shared_ptr<rocksdb::Cache> cache;
  std::unique_ptr<rocksdb::DB> db;
  std::unique_ptr<SyncMark> sync_mark;
  std::vector<rocksdb::ColumnFamilyHandle*> families;  // By Family.
  rocksdb::WriteBatch batch;                           // Kept for its memory.
  const RowFilter* filter = nullptr;
  std::atomic<std::uint64_t> stream_deletions{0};
  // Their number when compact() last repeated a flush in vain. Guarded by `compacting`.
  std::uint64_t deletions_at_failed_flush = 0;
  // Deleted ranges by lane, and their pairs, since count_deletion() last asked for a flush.
  std::array<std::uint32_t, 256> lane_deletions{};
  std::uint64_t deletion_pairs = 0;
  bool awaits_compactions = true;          // Cleared by stop_awaiting_compactions().
  std::mutex compacting;                   // Held by compact().
  std::atomic<bool> is_spare_lent{false};  // Set while compact() uses the spare bytes.
  std::mutex releasing;                    // Held by release_journal_blobs().
  bool broken = false;  // A commit failed in a way that leaves the log's end in doubt.
};

// Returns true for the key of a stream record or a state change, which is inserted with a hint.
// An erased range must not begin at such a key, so ranges begin at number 0: older RocksDB releases
// would put the deletion into the wrong skip list (facebook/rocksdb#12558).
bool is_in_sequence(Family family, BytesView key);

}  // namespace naru::storage
