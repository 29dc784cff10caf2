// tools/naru/store/store_repair.cpp
#include "tools/naru/store/store_repair.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <algorithm>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include "broker/app/store/backup_files.hpp"
#include "broker/app/store/node_store.hpp"
#include "broker/app/store/rollback.hpp"
#include "broker/replication/log/log_rows.hpp"
#include "cluster/lanes/replica_plan.hpp"
#include "storage/kv/rocks_kv.hpp"
#include "storage/tables/meta.hpp"
#include "storage/tables/packing_store.hpp"
#include "storage/tables/schema.hpp"
#include "tools/naru/store/repair_safeguards.hpp"
#include "tools/naru/store/store_check.hpp"

namespace naru::tools {
namespace {

using ErrorKind = storage::ReadError::Kind;

bool has_other_replicas(const storage::KvStore& store) {
  const auto row = store.get(storage::Family::log, broker::directory_key);
  cluster::Directory directory;
  return row && cluster::decode_directory(row->value_or(""), directory) &&
         std::cmp_greater_equal(
             std::ranges::count(directory.members, false, &cluster::DirectoryMember::removed),
             cluster::lane_replicas);
}

// The search for a gap's end can pass intact rows, if they lie between two damaged blobs.
std::vector<ReadableRows::Gap> exact_gaps(const storage::RocksLook& store, Gaps found) {
  std::vector<ReadableRows::Gap> gaps;
  for (const ReadableRows::Gap& gap : found) {
    Bytes from = gap.from;
    const auto end_before = [&](BytesView key, BytesView /*value*/, bool /*is_current*/) {
      if (!store.scan(gap.damage.family, from, key)->status())
        gaps.push_back({gap.damage, from, Bytes{key}});
      from = Bytes{key} + '\0';
      return true;
    };
    Result<void> listed;
    if (is_in_blobs(gap))
      listed = store.each_readable(gap.damage.family, gap.from, gap.to, end_before);
    gaps.push_back(
        {{gap.damage.family, listed ? gap.damage.text : listed.error().text}, from, gap.to});
  }
  return gaps;
}

// The old store is kept as hard links, since a short blob file still has most of its records. That
// fails if a file is missing or the disk is full, which must not prevent the repair.
Result<void> delete_gaps(const std::string& directory, StoreRepair& repair) {
  const auto store = open_for_repair(directory);
  if (!store) return store.error();
  if (!(*store)->checkpoint(repair.old_store)) repair.old_store.clear();
  storage::Batch batch;
  for (const ReadableRows::Gap& gap : repair.gaps)
    batch.erase_range(gap.damage.family, gap.from, gap.to.empty() ? "\xff" : gap.to);
  return (*store)->commit(batch, storage::Durability::synced);
}

// A logged change whose state was deleted stays unreadable, and could edit a later state of its
// device. So the states are stored as far as they are known, and the changes are erased.
Result<void> store_states(const std::string& directory) {
  const auto store = open_for_repair(directory);
  if (!store) return store.error();
  storage::PackingStore rows{**store};
  Result<void> step = rows.load();
  if (step) step = rows.drain();
  if (!step) return step;
  std::map<broker::LaneId, broker::LaneState> lanes;
  if (const auto read = load_lanes(rows, lanes); !read) return read.error();
  storage::CommitUnit unit;
  for (const auto& [id, lane] : lanes) {
    storage::StatesCompacted states;
    states.through = lane.devices().change_log().last;
    if (states.through == 0) continue;
    for (const auto& [device, each] : lane.devices().devices()) {
      if (!each.state.empty()) states.states.push_back({device, each.state});
    }
    storage::write_record({{.lane = id}, std::move(states)}, unit);
  }
  return rows.commit(unit.rows, storage::Durability::synced);
}

Result<void> copy_readable(const storage::RocksLook& from, const std::string& directory) {
  constexpr std::size_t batch_bytes = 1 << 20;
  const auto store = open_for_repair(directory);
  if (!store) return store.error();
  storage::Batch batch;
  Result<void> step;
  const auto copy = [&](storage::Family family, BytesView key, BytesView value) {
    batch.put(family, key, value);
    if (batch.size_bytes() < batch_bytes || !step) return;
    step = (*store)->commit(batch, storage::Durability::written);
    batch.clear();
  };
  const ReadableRows readable{from};
  for (std::size_t n = 0; n < storage::family_count_with_log; ++n) {
    const auto family = static_cast<storage::Family>(n);
    for (const auto rows = readable.scan(family, {}, {}); step && rows->valid(); rows->next())
      copy(family, rows->key(), rows->value());
  }
  for (const ReadableRows::Gap& gap : readable.gaps()) {
    const storage::Family family = gap.damage.family;
    const Result<void> listed =
        from.each_hidden(family, gap.from, gap.to, gap.damage.text,
                         [&](BytesView key, BytesView value, bool is_current) {
                           if (is_current || is_safe_if_outdated(family, key, value))
                             copy(family, key, value);
                           return step.has_value();
                         });
    // More damage within a gap is part of that gap. Any other error may pass.
    if (!listed && storage::ReadError::kind_of(listed.error().text) == ErrorKind::other)
      return listed.error();
  }
  if (step) step = (*store)->commit(batch, storage::Durability::synced);
  if (step || step.error().code != Errc::no_space) return step;
  return Error{Errc::no_space,
               "this repair needs as much free space as the store takes; free it, or repair a copy "
               "of the data directory on another disk"};
}

// The directories are exchanged in one step, since a start without a store would make an empty one.
Result<void> exchange_stores(const std::string& copy, const std::string& directory) {
  if (::renameat2(AT_FDCWD, copy.c_str(), AT_FDCWD, directory.c_str(), RENAME_EXCHANGE) == 0)
    return {};
  const int error = errno;
  const bool is_unsupported = error == EINVAL || error == ENOSYS || error == EOPNOTSUPP;
  return Error{Errc::io,
               "cannot replace " + directory + ": " +
                   (is_unsupported ? "its file system cannot exchange two directories; repair a "
                                     "copy of the data directory on ext4 or XFS, and use that copy"
                                   : std::strerror(error))};
}

Result<void> replace_store(const storage::RocksLook& rows, const std::string& directory,
                           const StoreRepair& repair) {
  const std::string copy = directory + ".repairing";
  std::error_code ignored;
  std::filesystem::remove_all(copy, ignored);
  Result<void> step = copy_readable(rows, copy);
  if (step) step = apply_safeguards(copy, repair.gaps);
  if (step) step = exchange_stores(copy, directory);
  if (step) return broker::backup_files::rename_synced(copy, repair.old_store);
  std::filesystem::remove_all(copy, ignored);
  return step;
}

}  // namespace

Result<StoreRepair> repair_store(const std::string& data, bool is_confirmed, bool is_last_copy) {
  const std::string directory = data + "/store";
  // The new files would belong to another user, and narud could not open them.
  if (struct stat owner{};
      is_confirmed && ::stat(directory.c_str(), &owner) == 0 && owner.st_uid != ::geteuid())
    return Error{Errc::refused, "run the repair as the user that owns " + directory};
  if (std::error_code ignored;
      is_confirmed && std::filesystem::exists(data + "/backup.json", ignored))
    return Error{Errc::refused, data +
                                    " is a backup; copy it to an empty data directory, delete "
                                    "backup.json there, and repair that copy"};
  auto store = open_store_at_rest(data);
  if (!store) return store.error();
  const ReadableRows readable{**store};
  for (std::size_t n = 0; n < storage::family_count_with_log; ++n) {
    const auto rows = readable.scan(static_cast<storage::Family>(n), {}, {});
    while (rows->valid()) rows->next();
  }
  StoreRepair repair{exact_gaps(**store, readable.gaps())};
  if (repair.gaps.empty()) return repair;
  for (const ReadableRows::Gap& gap : repair.gaps) {
    if (storage::ReadError::kind_of(gap.damage.text) == ErrorKind::other)
      return Error{Errc::io, gap.damage.text};
  }
  if (!is_last_copy && has_other_replicas(readable))
    return Error{Errc::refused,
                 "this store is a replica, so nothing need be lost; start narud, and the other "
                 "nodes refill it. If no other node has the data, add --last-copy"};
  if (const auto node = storage::next_incarnation(**store, 0); !node) return node.error();
  if (!is_confirmed) return repair;
  // The newest records may be among the lost ones, and their offsets must not be used again.
  Result<void> step = broker::mark_rolled_back(data);
  if (!step) return step.error();
  repair.old_store =
      directory + broker::repaired_mark + std::to_string(SystemClock{}.wall() / 1'000);
  // Only the streams' compactions never read a deleted blob.
  if (std::ranges::all_of(repair.gaps, is_in_blobs) && !broker::has_unsynced_writes(data)) {
    store->reset();
    step = delete_gaps(directory, repair);
    if (step) step = apply_safeguards(directory, repair.gaps);
  } else {
    step = replace_store(**store, directory, repair);
    store->reset();
  }
  if (step) step = store_states(directory);
  if (!step) return step.error();
  return repair;
}

}  // namespace naru::tools
