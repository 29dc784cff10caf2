// broker/app/store/space_keeper.cpp
#include "broker/app/store/space_keeper.hpp"

#include <algorithm>

#include "broker/app/store/free_memory.hpp"
#include "storage/base/log.hpp"
#include "storage/tables/deleted_records.hpp"

namespace naru::broker {

using storage::Family;

namespace {

// Counts the erased rows too, and reads little more than `bytes`.
bool logs_exceed(const storage::RocksKv& store, std::uint64_t bytes) {
  std::uint64_t found = 0;
  for (const auto rows = store.scan_with_erased(Family::log, {}, {});
       rows->valid() && found <= bytes; rows->next())
    found += rows->key().size() + rows->value().size();
  return found > bytes;
}

}  // namespace

void SpaceKeeper::tick(bool is_short) {
  if (job_.is_running()) return;
  const Duration pause = is_short ? took_ + Seconds{1} : 5 * took_ + Seconds{10};
  if (clock_.now() - ended_at_ >= std::min<Duration>(pause, Seconds{120}))
    job_.start([this, is_short] { free_space(is_short); });
}

void SpaceKeeper::free_space(bool is_short) {
  const Instant start = clock_.now();
  std::string failure;
  const auto note = [&](const Result<void>& step) {
    if (!step && failure.empty() && !job_.is_cancelled) failure = step.error().text;
  };
  note(sweep_streams(is_short));
  note(empty_logs(is_short));
  for (const Family family : {Family::stream, Family::journal, Family::retained})
    note(store_.collect_blobs(family, is_short ? 0.05 : 0.25, job_.is_cancelled));
  if (std::exchange(failure_, failure).empty() && !failure.empty())
    log(Severity::warning, "space_not_freed", {{"reason", failure}});
  if (is_short && failure.empty()) freed_through_ = start;
  ended_at_ = clock_.now();
  took_ = ended_at_ - start;
}

Result<void> SpaceKeeper::sweep_streams(bool is_short) {
  constexpr std::uint64_t gain_min = 256 << 10;  // Less is not worth a compaction.
  // An estimate of the table bytes that compacting one range rewrites. It decides only whether the
  // ranges are compacted one by one, together or later; it never decides a deletion.
  constexpr std::uint64_t range_cost = 8 << 20;
  const std::pair state{store_.stats().stream_deletions, is_short};
  if (examined_ == state) return {};
  storage::DeletedRecords deleted = find_deleted_records(store_);
  const auto streams = store_.family_stats()[static_cast<std::size_t>(Family::stream)];
  const std::uint64_t cost = std::min(streams.table_bytes, range_cost * deleted.ranges.size());
  if (cost == streams.table_bytes) deleted.ranges = {{Bytes{}, Bytes{}}};
  const std::uint64_t wanted = is_short ? 0 : std::min(2 * cost, streams.bytes / 4);
  if (deleted.bytes < static_cast<double>(std::max(gain_min, wanted))) deleted.ranges.clear();
  // RocksDB's own compactions may have freed the streams already, but they never empty the logs.
  const bool is_nearly_empty = state.first != 0 && streams.bytes < range_cost;
  if (!deleted.ranges.empty() ||
      (is_nearly_empty && logs_exceed(store_, std::max(gain_min, streams.bytes))))
    logs_hold_deleted_ = true;
  for (const auto& [from, to] : deleted.ranges) {
    if (auto step = store_.compact(Family::stream, from, to, &job_.is_cancelled); !step)
      return step;
  }
  examined_ = state;
  return {};
}

// After a burst, the write-ahead log, the write buffers and the newest tables are mostly obsolete.
Result<void> SpaceKeeper::empty_logs(bool is_short) {
  constexpr std::uint64_t quiet_bytes = 32 << 10, burst_bytes = 4 << 20;
  const std::uint64_t logged = store_.stats().logged_bytes, burst = logged - logged_at_flush_;
  const bool is_quiet = logged - std::exchange(logged_at_run_, logged) < quiet_bytes;
  if ((burst < burst_bytes && !logs_hold_deleted_) || !(is_quiet || is_short)) return {};
  const bool is_drained =
      logs_hold_deleted_ && rows_.drain();  // It may need the space of this flush.
  Result<void> step = store_.flush();
  if (!step) return step;
  logged_at_flush_ = logged;
  step = store_.compact(Family::log, {}, {}, &job_.is_cancelled);
  if (step && is_drained) logs_hold_deleted_ = false;
  const auto families = store_.family_stats();
  for (const Family family :
       {Family::session, Family::cursor, Family::inbound, Family::retained, Family::ledger}) {
    const std::uint64_t cost = families[static_cast<std::size_t>(family)].table_bytes;
    if (step && cost < std::min(burst, store_.stats().free_bytes / 2))
      step = store_.compact(family, {}, {}, &job_.is_cancelled);
  }
  release_free_memory();
  return step;
}

}  // namespace naru::broker
