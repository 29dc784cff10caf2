// storage/kv/rocks_look.cpp: a store opened to be read, under its lock.

#include "storage/kv/rocks_look.hpp"

#include <algorithm>
#include <filesystem>
#include <utility>

#include <rocksdb/utilities/debug.h>

#include "storage/kv/mem_kv.hpp"
#include "storage/kv/rocks_kv_parts.hpp"

namespace naru::storage {
namespace {

namespace fs = std::filesystem;

const MemKv& no_rows() {
  static const MemKv none;
  return none;
}

class ShortenedFile final : public rocksdb::FSSequentialFileOwnerWrapper {
 public:
  ShortenedFile(std::unique_ptr<rocksdb::FSSequentialFile> file, std::uint64_t bytes)
      : FSSequentialFileOwnerWrapper(std::move(file)), left_(bytes) {}

  rocksdb::IOStatus Read(std::size_t bytes, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) override {
    bytes = static_cast<std::size_t>(std::min<std::uint64_t>(bytes, left_));
    left_ -= bytes;
    return target()->Read(bytes, options, result, scratch, debug);
  }

 private:
  std::uint64_t left_;
};

// Shows the logs as they will be without their torn tails. RocksDB would read on after zeros.
class WithoutTails final : public rocksdb::FileSystemWrapper {
 public:
  WithoutTails(const std::shared_ptr<rocksdb::FileSystem>& files, std::vector<TornTail> tails)
      : FileSystemWrapper(files), tails_(std::move(tails)) {}
  const char* Name() const override { return "NaruWithoutTails"; }

  rocksdb::IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                      rocksdb::IODebugContext* debug) override {
    const rocksdb::IOStatus status = target()->NewSequentialFile(path, options, file, debug);
    for (const TornTail& tail : tails_) {
      if (status.ok() && fs::path{tail.path}.filename() == fs::path{path}.filename())
        *file = std::make_unique<ShortenedFile>(std::move(*file), tail.valid_bytes);
    }
    return status;
  }

 private:
  const std::vector<TornTail> tails_;
};

}  // namespace

struct RocksLook::Parts {
  ~Parts() {
    if (db) {
      for (rocksdb::ColumnFamilyHandle* handle : handles) delete handle;
      db->Close().PermitUncheckedError();
      db.reset();
    }
    if (lock != nullptr) env->UnlockFile(lock).PermitUncheckedError();
  }

  // What a scan finds means the same as what opening finds; only the other failures do not.
  Error error_of(const rocksdb::Status& status, const char* what) const {
    Error error = to_open_error(status, directory);
    const bool judged = error.code == Errc::corrupt || error.code == Errc::newer;
    return judged ? std::move(error) : to_error(status, what);
  }

  rocksdb::Status open(const RocksOptions& options);

  std::string directory;
  std::vector<TornTail> torn_tails;
  std::unique_ptr<rocksdb::Env> own_env;  // Of a test's file system.
  std::unique_ptr<rocksdb::Env> without_tails;
  rocksdb::Env* env = rocksdb::Env::Default();
  rocksdb::FileLock* lock = nullptr;
  std::unique_ptr<rocksdb::DB> db;
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  // By Family. Null: a first start that was cut off, or an older release, did not make it.
  std::array<rocksdb::ColumnFamilyHandle*, family_count_with_log> families{};
};

rocksdb::Status RocksLook::Parts::open(const RocksOptions& options) {
  const Sizes sizes = sizes_for(options);
  rocksdb::DBOptions how = db_options(options, sizes);
  how.env = env;
  std::vector<std::string> there;
  const auto listed = rocksdb::DB::ListColumnFamilies(how, directory, &there);
  if (!listed.ok()) return listed;
  auto wanted = family_descriptors(sizes, rocksdb::NewLRUCache(options.cache_bytes));
  std::erase_if(wanted, [&](const rocksdb::ColumnFamilyDescriptor& each) {
    return std::ranges::find(there, each.name) == there.end();
  });
  // With all that is there: a family that nobody here knows is a newer release's.
  const bool known = wanted.size() == there.size();
  if (!known) return rocksdb::Status::InvalidArgument("Column families not opened");
  rocksdb::DB* opened = nullptr;
  LogDamage damage = inspect_logs(directory, options.has_unsynced_log);
  auto status = damage.zeroed_log.empty()
                    ? rocksdb::DB::OpenForReadOnly(how, directory, wanted, &handles, &opened)
                    : rocksdb::Status::Corruption("zeros in the middle of " + damage.zeroed_log);
  if (status.IsCorruption()) torn_tails = std::move(damage.tails);
  if (!torn_tails.empty()) {
    without_tails =
        rocksdb::NewCompositeEnv(std::make_shared<WithoutTails>(env->GetFileSystem(), torn_tails));
    how.env = without_tails.get();
    status = rocksdb::DB::OpenForReadOnly(how, directory, wanted, &handles, &opened);
  }
  if (!status.ok()) return status;
  db.reset(opened);
  for (rocksdb::ColumnFamilyHandle* handle : handles) {
    const auto name = std::ranges::find(family_names, handle->GetName());
    if (name != family_names.end())
      families[static_cast<std::size_t>(name - family_names.begin())] = handle;
  }
  return status;
}

RocksLook::RocksLook(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
RocksLook::~RocksLook() = default;

const std::vector<TornTail>& RocksLook::torn_tails() const { return parts_->torn_tails; }

bool RocksLook::has_lost_writes() const {
  return SyncMark::is_ahead(parts_->directory, parts_->db->GetLatestSequenceNumber());
}

// An iterator stops at the first bad blob. GetAllKeyVersions() reads only the tables.
Result<void> RocksLook::each_readable(Family family, BytesView from, BytesView to,
                                      const HiddenRow& visit) const {
  constexpr std::size_t step_keys = 1'000;
  std::vector<rocksdb::KeyVersion> versions;
  for (Bytes next{from};;) {
    const rocksdb::Status listed = rocksdb::GetAllKeyVersions(
        parts_->db.get(), parts_->families[static_cast<std::size_t>(family)], to_slice(next),
        to_slice(to), step_keys, &versions);
    if (!listed.ok()) return parts_->error_of(listed, "scan");
    if (versions.empty()) return {};
    for (const rocksdb::KeyVersion& each : versions) {
      if (each.user_key < next) continue;  // An older version.
      if (!to.empty() && each.user_key >= to) return {};
      next = each.user_key + '\0';
      const auto row = get(family, each.user_key, Reach::disk);
      if (row && *row && !visit(each.user_key, row->value_or(""), true)) return {};
    }
  }
}

Result<void> RocksLook::each_hidden(Family family, BytesView from, BytesView to, BytesView error,
                                    const HiddenRow& visit) const {
  std::vector<rocksdb::LiveFileMetaData> tables;
  parts_->db->GetLiveFilesMetaData(&tables);
  const auto damaged = std::ranges::find_if(tables, [error](const auto& table) {
    return error.find('/' + table.relative_filename) != BytesView::npos;
  });
  if (damaged == tables.end()) return each_readable(family, from, to, visit);
  rocksdb::ReadOptions read;
  read.table_filter = [damaged](const rocksdb::TableProperties& table) {
    return table.orig_file_number != damaged->file_number;  // Its deleted ranges still apply.
  };
  const std::unique_ptr<rocksdb::Iterator> row{
      parts_->db->NewIterator(read, parts_->families[static_cast<std::size_t>(family)])};
  for (row->Seek(to_slice(from)); row->Valid(); row->Next()) {
    const BytesView key = to_view(row->key());
    if (!to.empty() && key >= to) return {};
    // A lookup succeeds if a newer table has the key, or the damaged block cannot have it.
    const auto found = get(family, key, Reach::disk);
    if (found && !*found) continue;
    if (!visit(key, found ? BytesView{**found} : to_view(row->value()), found.has_value()))
      return {};
  }
  if (!row->status().ok()) return parts_->error_of(row->status(), "scan");
  return {};
}

Result<std::unique_ptr<RocksLook>> RocksLook::open(const RocksOptions& options) {
  if (lost_its_pointer(options.directory)) {
    return to_open_error(rocksdb::Status::Corruption("rows, but no file CURRENT"),
                         options.directory);
  }
  std::error_code ignored;
  if (!fs::exists(options.directory + "/CURRENT", ignored)) {
    return Error{Errc::not_found, "store " + options.directory + ": not found"};
  }
  auto parts = std::make_unique<Parts>();
  parts->directory = options.directory;
  if (options.file_system) {
    parts->own_env = rocksdb::NewCompositeEnv(
        std::static_pointer_cast<rocksdb::FileSystem>(options.file_system));
    parts->env = parts->own_env.get();
  }
  // RocksDB reads without a lock; then a store in use could look damaged.
  auto status = parts->env->LockFile(options.directory + "/LOCK", &parts->lock);
  if (status.ok()) status = parts->open(options);
  if (!status.ok()) return to_open_error(status, options.directory);
  return std::unique_ptr<RocksLook>{new RocksLook{std::move(parts)}};
}

Result<std::optional<Bytes>> RocksLook::get(Family family, BytesView key, Reach /*reach*/) const {
  rocksdb::ColumnFamilyHandle* const from = parts_->families[static_cast<std::size_t>(family)];
  if (from == nullptr) return std::optional<Bytes>{};
  rocksdb::PinnableSlice value;
  const auto status = parts_->db->Get({}, from, to_slice(key), &value);
  return to_answer(status, value, key,
                   [this](const rocksdb::Status& failed, const char* what, BytesView) {
                     return parts_->error_of(failed, what);
                   });
}

std::unique_ptr<KvIterator> RocksLook::scan(Family family, BytesView from, BytesView to) const {
  rocksdb::ColumnFamilyHandle* const among = parts_->families[static_cast<std::size_t>(family)];
  if (among == nullptr) return no_rows().scan(family, from, to);
  return make_iterator(*parts_->db, among, from, to,
                       [this](const rocksdb::Status& failed, const char* what, BytesView) {
                         return parts_->error_of(failed, what);
                       });
}

Result<void> RocksLook::commit(const Batch& /*batch*/, Durability /*durability*/) {
  return Error{Errc::refused, "store " + parts_->directory + ": opened read-only"};
}

}  // namespace naru::storage
