// storage/kv/rocks_kv_compact.cpp
//
// Manual compactions, and the collection of blob files.

#include <algorithm>

#include "storage/kv/rocks_kv_parts.hpp"

namespace naru::storage {
namespace {

// Oldest first.
std::vector<rocksdb::BlobMetaData> blob_files_of(rocksdb::DB& db,
                                                 rocksdb::ColumnFamilyHandle* family) {
  rocksdb::ColumnFamilyMetaData all;
  db.GetColumnFamilyMetaData(family, &all);
  std::ranges::sort(all.blob_files, {}, &rocksdb::BlobMetaData::blob_file_number);
  return std::move(all.blob_files);
}

}  // namespace

Result<void> RocksKv::Parts::compact(Family which, BytesView from, BytesView to, double blob_share,
                                     std::atomic<bool>* is_cancelled) {
  using Collection = rocksdb::BlobGarbageCollectionPolicy;
  const std::lock_guard lock{compacting};
  rocksdb::CompactRangeOptions how;
  how.exclusive_manual_compaction = false;  // Otherwise level 0 would fill up and stall commits.
  // A scrub must not skip the new tables of a compaction that began before it.
  using LastLevel = rocksdb::BottommostLevelCompaction;
  how.bottommost_level_compaction =
      upkeep.is_scrubbing ? LastLevel::kForce : LastLevel::kForceOptimized;
  how.blob_garbage_collection_policy = blob_share > 0 ? Collection::kForce : Collection::kDisable;
  how.blob_garbage_collection_age_cutoff = std::min(blob_share, 1.0);
  how.canceled = is_cancelled;
  how.allow_write_stall = true;  // That wait could not be cancelled.
  is_spare_lent = which == Family::stream && file_system->free_bytes() < file_system->spare_bytes();
  if (is_spare_lent) file_system->give_up_spare();
  // A flush that has found no space stops compactions too. If it fails again, so does this one.
  // It leaves out deleted records, so after a deletion it may need less than the buffers' size.
  const std::uint64_t deletions = stream_deletions;
  const bool may_fit = file_system->free_bytes() > write_buffers->memory_usage() ||
                       (which == Family::stream && deletions != deletions_at_failed_flush);
  if (may_fit && !db->Resume().ok()) deletions_at_failed_flush = deletions;
  const rocksdb::Slice begin = to_slice(from), end = to_slice(to);
  ++upkeep.waiting;
  const rocksdb::Status status = db->CompactRange(
      how, family(which), from.empty() ? nullptr : &begin, to.empty() ? nullptr : &end);
  --upkeep.waiting;
  is_spare_lent = false;
  if (!status.ok()) return to_error(status, "compaction");
  return which == Family::journal ? release_journal_blobs() : Result<void>{};
}

Result<void> RocksKv::compact(Family family, BytesView from, BytesView to,
                              std::atomic<bool>* is_cancelled) {
  return parts_->compact(family, from, to, 0, is_cancelled);
}

// A step frees its old files only at its end, and rewrites all tables. So it is as large as the
// free space allows, with a margin: RocksDB applies the share to a number of files that changes.
Result<void> RocksKv::Parts::replace_blobs(Family which, std::uint64_t last,
                                           std::atomic<bool>& is_cancelled) {
  constexpr int attempts_max = 4;
  std::uint64_t oldest = 0;
  for (int attempts = 0; attempts < attempts_max; ++attempts) {
    const std::vector<rocksdb::BlobMetaData> files = blob_files_of(*db, family(which));
    if (files.empty() || files.front().blob_file_number > last) return {};
    if (std::exchange(oldest, files.front().blob_file_number) != files.front().blob_file_number)
      attempts = 0;
    const std::uint64_t free = file_system->free_bytes();
    std::size_t count = 0;
    for (std::uint64_t bytes = 0; count < files.size() && files[count].blob_file_number <= last;
         ++count) {
      bytes += files[count].total_blob_bytes - files[count].garbage_blob_bytes;
      if (bytes > free / (count == 0 ? 2 : 4)) break;
    }
    if (count == 0)
      return Error{Errc::no_space, "a blob file cannot be rewritten; free some disk space"};
    const double share = (static_cast<double>(count) + 0.5) / static_cast<double>(files.size());
    if (auto step = compact(which, {}, {}, share, &is_cancelled); !step) return step;
  }
  return Error{Errc::busy, "a blob file of '" + family(which)->GetName() + "' was not rewritten"};
}

Result<void> RocksKv::collect_blobs(Family family, double garbage_min,
                                    std::atomic<bool>& is_cancelled) {
  using Properties = rocksdb::DB::Properties;
  const auto property = [&](const std::string& name) {
    std::uint64_t value = 0;
    parts_->db->GetIntProperty(parts_->family(family), name, &value);
    return static_cast<double>(value);
  };
  // The file in which a retention ends is always partly unused, and will soon be deleted anyway.
  const double gain_min = std::max({1e6, property(Properties::kLiveBlobFileSize) * garbage_min / 5,
                                    property(Properties::kLiveSstFilesSize) * garbage_min});
  if (property(Properties::kLiveBlobFileGarbageSize) < gain_min) return {};
  std::uint64_t last = 0;
  double garbage = 0, surplus = 0, best = 0;
  for (const rocksdb::BlobMetaData& file : blob_files_of(*parts_->db, parts_->family(family))) {
    const auto unused = static_cast<double>(file.garbage_blob_bytes);
    garbage += unused;
    surplus += unused - garbage_min * static_cast<double>(file.total_blob_bytes);
    if (surplus <= best) continue;
    best = surplus;
    if (garbage >= gain_min) last = file.blob_file_number;
  }
  return last == 0 ? Result<void>{} : parts_->replace_blobs(family, last, is_cancelled);
}

}  // namespace naru::storage
