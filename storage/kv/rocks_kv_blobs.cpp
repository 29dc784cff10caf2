// storage/kv/rocks_kv_blobs.cpp
//
// Frees the blob files whose tables were dropped.
//
// RocksDB deletes the blob files before the oldest one that a table refers to. Before version 8.11
// it deletes none if there is no such table (facebook/rocksdb#12235). So a row with a blob is
// written for a moment. It has the empty key, which no journal entry has and no scan returns.
#include "storage/kv/rocks_kv_parts.hpp"

namespace naru::storage {

Result<void> RocksKv::Parts::release_journal_blobs() {
  const std::lock_guard lock{releasing};
  rocksdb::ColumnFamilyHandle* const journal = family(Family::journal);
  rocksdb::ColumnFamilyMetaData files;
  db->GetColumnFamilyMetaData(journal, &files);
  bool are_orphans = !files.blob_files.empty();
  for (const auto& level : files.levels) {
    for (const auto& table : level.files)
      are_orphans = are_orphans && table.oldest_blob_file_number == 0;
  }
  const rocksdb::Slice key;
  rocksdb::PinnableSlice left;  // By a crash. It would keep all later blob files.
  if (!are_orphans && !db->Get({}, journal, key, &left).ok()) return {};
  left.Reset();
  if (file_system->free_bytes() < write_buffers->memory_usage() + write_buffers->buffer_size())
    return Error{Errc::no_space, "freeing the journal's blob files needs some free disk space"};
  rocksdb::WriteOptions unlogged;
  unlogged.disableWAL = true;  // The committer must be the only one to append to the log.
  const Bytes blob(static_cast<std::size_t>(db->GetOptions(journal).min_blob_size), '\0');
  rocksdb::Status status = db->Put(unlogged, journal, key, blob);
  if (status.ok()) status = db->Flush({}, journal);
  if (status.ok()) status = db->Delete(unlogged, journal, key);
  rocksdb::CompactRangeOptions how;
  how.exclusive_manual_compaction = false;
  if (status.ok()) status = db->CompactRange(how, journal, &key, &key);
  if (status.ok()) return {};
  return to_error(status, "freeing blob files");
}

}  // namespace naru::storage
