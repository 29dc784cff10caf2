// storage/kv/rocks_kv.cpp: reads, commits and upkeep of an open store.

#include "storage/kv/rocks_kv.hpp"

#include <rocksdb/convenience.h>
#include <rocksdb/perf_level.h>
#include <rocksdb/utilities/checkpoint.h>

#include <tuple>
#include <utility>

#include "storage/base/byte_reader.hpp"
#include "storage/base/check.hpp"
#include "storage/kv/rocks_kv_parts.hpp"

namespace naru::storage {
namespace {

// Room that must be left after a batch, beyond what the write buffers need: manifest, new log.
constexpr std::uint64_t margin_bytes = std::uint64_t{256} << 10;

// The disk is full, and RocksDB can go on when it is not.
bool is_full(const rocksdb::Status& status) {
  // A write that waited for a flush in vain gets the flush's error as mere text.
  if (status.IsIncomplete()) return status.ToString().find("No space left") != std::string::npos;
  return status.IsNoSpace() && status.severity() < rocksdb::Status::Severity::kFatalError;
}

rocksdb::ReadOptions read_options(Reach reach) {
  rocksdb::ReadOptions read;
  if (reach == Reach::cache) read.read_tier = rocksdb::kBlockCacheTier;
  return read;
}

// Unless told, RocksDB counts each comparison of two keys for the thread; nobody reads that.
void stop_counting() { rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable); }

// Finds ascending keys in the write buffers. A step to the next row costs a tenth of a search, and
// the messages of a backlog often lie side by side.
class BufferedRows {
 public:
  BufferedRows(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, BytesView first) {
    rocksdb::ReadOptions read;
    read.read_tier = rocksdb::kMemtableTier;
    read.background_purge_on_iterator_cleanup = true;  // A shard deletes no files.
    at_.reset(db.NewIterator(read, family));
    at_->Seek(to_slice(first));
  }

  // Nothing: it is in a table or nowhere, or before a key that was asked for earlier.
  std::optional<Bytes> find(BytesView key) {
    if (is_before(key)) at_->Next();
    if (is_before(key)) at_->Seek(to_slice(key));
    if (!at_->Valid() || to_view(at_->key()) != key) return {};
    return at_->value().ToString();
  }

 private:
  bool is_before(BytesView key) const { return at_->Valid() && to_view(at_->key()) < key; }

  std::unique_ptr<rocksdb::Iterator> at_;
};

Result<void> to_result(const rocksdb::Status& status, const char* what) {
  if (status.ok()) return {};
  return to_error(status, what);
}

class RocksIterator final : public KvIterator {
 public:
  RocksIterator(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, BytesView from, BytesView to,
                ErrorOf error_of, bool with_erased)
      : error_of_(std::move(error_of)), end_(to), end_slice_(end_), last_(from) {
    rocksdb::ReadOptions read;
    read.fill_cache = false;  // A long walk would push out what shards read again and again.
    read.ignore_range_deletions = with_erased;
    if (!end_.empty()) read.iterate_upper_bound = &end_slice_;
    at_.reset(db.NewIterator(read, family));
    // RocksDB asserts that a walk does not begin behind its end.
    if (!end_.empty() && from >= end_) return;
    at_->Seek(to_slice(from));
    // See rocks_kv_blobs.cpp.
    if (at_->Valid() && at_->key().empty() && family->GetName() == family_names[0]) at_->Next();
    check();
  }

  bool valid() const override { return at_->Valid(); }
  BytesView key() const override { return to_view(at_->key()); }
  BytesView value() const override { return to_view(at_->value()); }
  void next() override {
    last_ = key();
    at_->Next();
    check();
  }
  Result<void> status() const override { return status_; }

 private:
  // Reports an error even if no caller asks for the status.
  void check() {
    if (!at_->Valid() && !at_->status().ok()) status_ = error_of_(at_->status(), "scan", last_);
  }

  const ErrorOf error_of_;
  const Bytes end_;
  const rocksdb::Slice end_slice_;
  Bytes last_;
  Result<void> status_;
  std::unique_ptr<rocksdb::Iterator> at_;
};

}  // namespace

Result<std::optional<Bytes>> to_answer(const rocksdb::Status& status,
                                       const rocksdb::PinnableSlice& value, BytesView key,
                                       const ErrorOf& error_of) {
  if (status.ok()) return std::optional<Bytes>{value.ToString()};
  if (status.IsNotFound()) return std::optional<Bytes>{};
  if (status.IsIncomplete()) {
    return Error{Errc::not_cached, "the row may be on disk only; ask with Reach::disk"};
  }
  return error_of(status, "read", key);
}

std::unique_ptr<KvIterator> make_iterator(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                                          BytesView from, BytesView to, ErrorOf error_of,
                                          bool with_erased) {
  return std::make_unique<RocksIterator>(db, family, from, to, std::move(error_of), with_erased);
}

Error to_error(const rocksdb::Status& status, const char* what) {
  const std::string text = std::string{"store: "} + what + " failed (" + status.ToString() + ")";
  if (is_full(status)) {
    return {Errc::no_space, text + "; free some disk space"};
  }
  return {Errc::io, text};
}

RocksKv::Parts::~Parts() {
  if (!db) return;
  ++upkeep.waiting;
  for (rocksdb::ColumnFamilyHandle* handle : families) delete handle;
  // Every commit is in the log; a failure to close costs nothing but time at the next start.
  db->Close().PermitUncheckedError();
}

RocksKv::RocksKv(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
RocksKv::~RocksKv() { std::ignore = replace_lost_log(); }  // The next start reports a failure.

Result<std::optional<Bytes>> RocksKv::get(Family family, BytesView key, Reach reach) const {
  stop_counting();
  rocksdb::PinnableSlice value;
  const auto status =
      parts_->db->Get(read_options(reach), parts_->family(family), to_slice(key), &value);
  // Of a table that is not open RocksDB only says that the row may be there: by an empty value.
  const bool may_be = reach == Reach::cache && status.ok() && value.empty();
  return to_answer(may_be ? rocksdb::Status::Incomplete() : status, value, key,
                   parts_->reporter(family));
}

void RocksKv::get_many(Family family, std::span<const Bytes> keys, Reach reach,
                       std::vector<Result<std::optional<Bytes>>>& out) const {
  stop_counting();
  if (keys.size() < 2) return KvStore::get_many(family, keys, reach, out);
  out.clear();
  out.reserve(keys.size());
  if (reach == Reach::cache) {  // RocksDB 7.8's MultiGet goes to the disk even when told not to.
    BufferedRows buffered{*parts_->db, parts_->family(family), keys.front()};
    for (const Bytes& key : keys) {
      std::optional<Bytes> row = buffered.find(key);
      out.push_back(row ? std::move(row) : get(family, key, reach));
    }
    return;
  }
  std::vector<rocksdb::Slice> slices{keys.begin(), keys.end()};
  std::vector<rocksdb::PinnableSlice> values(keys.size());
  std::vector<rocksdb::Status> statuses(keys.size());
  parts_->db->MultiGet(read_options(reach), parts_->family(family), keys.size(), slices.data(),
                       values.data(), statuses.data());
  // Before RocksDB 9.2, one unreadable blob can make the other results wrong.
  if (std::ranges::any_of(statuses,
                          [](const auto& each) { return !each.ok() && !each.IsNotFound(); }))
    return KvStore::get_many(family, keys, reach, out);
  for (std::size_t n = 0; n < keys.size(); ++n) {
    out.push_back(to_answer(statuses[n], values[n], keys[n], parts_->reporter(family)));
  }
}

std::unique_ptr<KvIterator> RocksKv::scan(Family family, BytesView from, BytesView to) const {
  return make_iterator(*parts_->db, parts_->family(family), from, to, parts_->reporter(family));
}

std::unique_ptr<KvIterator> RocksKv::scan_with_erased(Family family, BytesView from,
                                                      BytesView to) const {
  return make_iterator(
      *parts_->db, parts_->family(family), from, to,
      [](const auto& status, const char* what, BytesView) { return to_error(status, what); }, true);
}

// What is in memory must still find its way to disk, and the batch goes to disk twice.
bool RocksKv::Parts::has_room_for(const Batch& changes, bool deletes_records) {
  const std::uint64_t needed = 2 * changes.size_bytes() + margin_bytes;
  if (!is_spare_lent && file_system->fill_spare() &&
      file_system->free_bytes() >= needed + write_buffers->memory_usage())
    return true;
  if (!deletes_records) return false;
  if (file_system->free_bytes() < needed) file_system->give_up_spare();
  return file_system->free_bytes() >= needed;
}

// The deleted ranges of a lane overlap. Until they are flushed, the first read after a deletion
// takes time and memory for each pair of them.
void RocksKv::Parts::count_deletion(const Batch::Change& change) {
  constexpr std::uint64_t pairs_max = 200'000;
  if (change.family == Family::stream) ++stream_deletions;
  if (change.family != Family::stream && change.family != Family::session) return;
  deletion_pairs += lane_deletions[ByteReader{change.key}.u16() % lane_deletions.size()]++;
  if (deletion_pairs < pairs_max || file_system->free_bytes() < write_buffers->buffer_size())
    return;
  lane_deletions = {};
  deletion_pairs = 0;
  rocksdb::FlushOptions how;
  how.wait = false;
  how.allow_write_stall = true;
  // The next commit gets any error.
  db->Flush(how, {family(Family::stream), family(Family::session)}).PermitUncheckedError();
}

Result<void> RocksKv::commit(const Batch& batch, Durability durability) {
  if (parts_->broken) {
    return Error{Errc::io, "store: an earlier commit failed; restart narud to recover"};
  }
  if (batch.empty()) return durability == Durability::synced ? sync_wal() : Result<void>{};

  std::vector<Batch::Change> deletions;
  parts_->batch.Clear();
  batch.each([&](const Batch::Change& change) {
    parts_->add(change);
    if (change.op == Batch::Op::erase_range) deletions.push_back(change);
  });
  if (!parts_->has_room_for(
          batch, std::ranges::count(deletions, Family::stream, &Batch::Change::family) != 0))
    return Error{Errc::no_space, "store: the disk is full; free some disk space"};
  if (parts_->upkeep.has_met_damage && parts_->awaits_compactions)
    parts_->stop_awaiting_compactions();
  if (auto written = parts_->write(durability); !written) return written;
  for (const Batch::Change& each : deletions) parts_->count_deletion(each);
  return {};
}

Result<void> RocksKv::Parts::write(Durability durability) {
  stop_counting();
  rocksdb::WriteOptions how;
  how.sync = durability == Durability::synced;
  const std::uint64_t logged = file_system->log_bytes_appended();
  const auto nothing_logged = [&] { return file_system->log_bytes_appended() == logged; };

  const std::uint64_t sequence = db->GetLatestSequenceNumber() + batch.Count();
  auto status = db->Write(how, &batch);
  // A flush that found the disk full stops all writes; by now there is room again.
  if (is_full(status) && nothing_logged() && db->Resume().ok()) status = db->Write(how, &batch);
  if (status.ok() && how.sync) sync_mark->set(file_system->log_end(sequence));
  if (status.ok()) return {};

  Error error = to_error(status, "commit");
  // Refused means that nothing is there; once the log has taken bytes nobody can promise that.
  if (!nothing_logged()) error.code = Errc::io;
  broken = error.code != Errc::no_space;
  return error;
}

void RocksKv::Parts::add(const Batch::Change& change) {
  rocksdb::ColumnFamilyHandle* const into = family(change.family);
  rocksdb::Status status;
  switch (change.op) {
    case Batch::Op::put:
      status = batch.Put(into, to_slice(change.key), to_slice(change.value));
      break;
    case Batch::Op::erase: status = batch.Delete(into, to_slice(change.key)); break;
    case Batch::Op::erase_range:
      // RocksDB takes a range with crossed ends for damage.
      if (change.key >= change.value) return;
      NARU_CHECK(!is_in_sequence(change.family, change.key));
      status = batch.DeleteRange(into, to_slice(change.key), to_slice(change.value));
      break;
    case Batch::Op::put_numbered: NARU_CHECK(change.op != Batch::Op::put_numbered);
  }
  NARU_CHECK(status.ok());
}

Result<void> RocksKv::sync_wal() {
  const SyncPoint end = parts_->file_system->log_end(parts_->db->GetLatestSequenceNumber());
  const rocksdb::Status status = parts_->db->FlushWAL(true);
  if (status.ok()) parts_->sync_mark->set(end);
  return to_result(status, "sync");
}

// A flush that fails would stop all commits, also those that delete.
Result<void> RocksKv::flush() {
  if (parts_->file_system->free_bytes() < parts_->write_buffers->memory_usage())
    return Error{Errc::no_space, "store: the disk is too full for a flush; free some disk space"};
  return to_result(parts_->db->Flush({}, parts_->families), "flush");
}

Result<bool> RocksKv::replace_lost_log() {
  if (!parts_->file_system->has_lost_log()) return false;
  // Only a flush that has something to write begins a new log. No row has this key.
  Result<void> step = to_result(parts_->db->Delete({}, parts_->family(Family::meta), ""), "commit");
  if (step) step = flush();
  if (!step) return step.error();
  return true;
}

Result<void> RocksKv::drop_files(Family family, BytesView from, BytesView to) {
  const rocksdb::Slice begin = to_slice(from);
  const rocksdb::Slice end = to_slice(to);
  const auto status =
      rocksdb::DeleteFilesInRange(parts_->db.get(), parts_->family(family), &begin, &end);
  if (!status.ok()) return to_error(status, "dropping files");
  return parts_->release_journal_blobs();
}

Result<void> RocksKv::checkpoint(const std::string& directory) {
  rocksdb::Checkpoint* made = nullptr;
  const auto status = rocksdb::Checkpoint::Create(parts_->db.get(), &made);
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint{made};
  if (!status.ok()) return to_error(status, "checkpoint");
  return to_result(checkpoint->CreateCheckpoint(directory), "checkpoint");
}

RocksKv::Stats RocksKv::stats() const {
  rocksdb::DB& db = *parts_->db;
  Stats stats;
  stats.wal_bytes = parts_->file_system->log_bytes_alive();
  stats.logged_bytes = parts_->file_system->log_bytes_appended();
  stats.stream_deletions = parts_->stream_deletions;
  stats.write_buffer_bytes = parts_->write_buffers->memory_usage();
  stats.free_bytes = parts_->file_system->free_bytes();
  using Properties = rocksdb::DB::Properties;
  std::uint64_t blob_bytes = 0;
  std::uint64_t stopped = 0;
  db.GetAggregatedIntProperty(Properties::kEstimateLiveDataSize, &stats.live_bytes);
  for (const Family family : {Family::journal, Family::stream, Family::retained}) {
    if (db.GetIntProperty(parts_->family(family), Properties::kLiveBlobFileSize, &blob_bytes)) {
      stats.live_bytes += blob_bytes;
    }
  }
  db.GetIntProperty(Properties::kActualDelayedWriteRate, &stats.write_rate_max);
  db.GetIntProperty(Properties::kIsWriteStopped, &stopped);
  stats.writes_stopped = stopped != 0;
  return stats;
}

std::vector<RocksKv::FamilyStats> RocksKv::family_stats() const {
  using Properties = rocksdb::DB::Properties;
  std::vector<FamilyStats> all;
  for (std::size_t n = 0; n < family_count; ++n) {
    FamilyStats& family = all.emplace_back();
    family.name = family_names[n];
    const auto read = [&](const std::string& property) {
      std::uint64_t value = 0;
      parts_->db->GetIntProperty(parts_->families[n], property, &value);
      return value;
    };
    family.rows = read(Properties::kEstimateNumKeys);
    family.table_bytes = read(Properties::kTotalSstFilesSize);
    family.bytes = family.table_bytes + read(Properties::kTotalBlobFileSize) +
                   read(Properties::kCurSizeAllMemTables);
  }
  return all;
}

}  // namespace naru::storage
