// broker/start/start_decision.cpp
#include "broker/start/start_decision.hpp"

#include <algorithm>
#include <cmath>

#include "broker/fleet/lane/state_merge.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr WallMillis clock_tolerance = 2'000;

void judge_rollback(const StoreMarks& marks, LastRun& last) {
  // A disk that reports a sync too early can also tear writes that were acknowledged.
  const bool is_damaged = marks.has_torn_tail || marks.has_lost_writes;
  last.is_restored = marks.is_restored && !is_damaged;
  if (is_damaged || marks.is_restored) {
    last.rollback = Rollback::anything;
  } else if (marks.has_unsynced_writes) {
    last.rollback = Rollback::unsynced_writes;
  } else if (marks.has_deferred_writes) {
    last.rollback = Rollback::deferred_writes;
  }
}

// The count has 24 bits in a lane's term, too few for a time. The step grows with the store's age,
// so that a second restore of one backup gets higher numbers than the first: 1,000 at once, 5,700
// after a day, 91,000 after a year.
std::uint32_t incarnation_after_rollback(std::uint32_t incarnation, WallMillis age) {
  constexpr double skipped_max = 1u << 22;
  const double next = incarnation + 1'000 + 16 * std::sqrt(static_cast<double>(age) / 1'000);
  return next < skipped_max ? static_cast<std::uint32_t>(next) : incarnation;
}

// Returns true if the last run's clock had fallen back, and was not synchronized when that run
// ended. The difference to a right clock is then no downtime: after a boot in 1970, it is decades.
bool ended_with_slow_clock(const StoredRuns& stored, WallMillis now) {
  if (stored.time.wall != 0 && stored.time.wall < year_2010 && now >= year_2010) return true;
  if (stored.trust.expects_sync || stored.time.wall == 0 ||
      stored.node.format_version() < stored_since::clock_trust)
    return false;
  return std::ranges::any_of(stored.clock.settings, [&stored](const auto& setting) {
    return setting.wall + stored.time.store > stored.time.wall + setting.store + clock_tolerance;
  });
}

void judge_downtime(const SystemClockState& clock, const StartOptions& options,
                    const StoredRuns& stored, LastRun& last) {
  const bool has_run = stored.time.wall != 0;
  const bool is_always = options.downtime_counts == DowntimeCounts::always;
  const bool is_automatic = options.downtime_counts == DowntimeCounts::automatic;
  last.until = stored.time.wall;
  last.store_until = stored.time.store;
  last.downtime = has_run ? clock.wall - std::min(last.until, clock.wall) : 0;
  last.defers_downtime = is_always && options.has_replicas && has_run && !clock.is_synchronized;
  last.doubts_downtime =
      is_automatic && (!clock.is_synchronized || ended_with_slow_clock(stored, clock.wall));
  const bool counts =
      (is_always && !last.defers_downtime) || (is_automatic && !last.doubts_downtime);
  last.resumes_at = storage::resume_store_time(stored.time, clock.wall, counts);
}

ClockDoubt judge_clock(const SystemClockState& clock, const LastRun& last) {
  if (!last.doubts_downtime || clock.is_synchronized) return ClockDoubt::none;
  if (clock.wall + clock_tolerance < last.until) return ClockDoubt::is_behind;
  return last.clock_trust.expects_sync ? ClockDoubt::lost_sync : ClockDoubt::none;
}

}  // namespace

Result<StoredRuns> read_stored_runs(const storage::KvStore& store, std::uint64_t fresh_node) {
  const auto node = storage::next_incarnation(store, fresh_node);
  if (!node) return node.error();
  const auto stop = storage::read_stop(store);
  if (!stop) return stop.error();
  const auto time = storage::read_time(store);
  if (!time) return time.error();
  auto clock = storage::read_clock(store);
  if (!clock) return clock.error();
  auto trust = storage::read_clock_trust(store);
  if (!trust) return trust.error();
  return StoredRuns{*node, *stop, *time, std::move(*clock), std::move(*trust)};
}

StartDecision decide_start(const StoreMarks& marks, const SystemClockState& clock,
                           const StartOptions& options, StoredRuns stored) {
  StartDecision start{stored.node, {}, stored.clock, {}};
  const auto put = [&start](BytesView key, const auto& row) {
    start.first_rows.put(storage::Family::meta, key, storage::encode_row(row));
  };
  LastRun& last = start.last_run;
  last.was_stopped =
      stored.stop.incarnation != 0 && stored.stop.incarnation + 1 == stored.node.incarnation;
  judge_rollback(marks, last);
  if (options.planted != PlantedFault::forget_refusals)
    last.refused_until = std::min(marks.refused_until, clock.wall);
  judge_downtime(clock, options, stored, last);
  if (last.rollback == Rollback::anything)
    start.node.incarnation = incarnation_after_rollback(start.node.incarnation, last.downtime);
  put(storage::node_key, start.node);

  if (start.clock.settings.empty() && last.until != 0)
    note_wall(start.clock, last.store_until, last.until);
  if (note_wall(start.clock, last.resumes_at, clock.wall)) put(storage::clock_key, start.clock);

  last.clock_trust = std::move(stored.trust);
  if (options.planted != PlantedFault::trust_slow_clock)
    last.clock_doubt = judge_clock(clock, last);
  // The next start must know both, however soon this run ends. A doubted run overwrites the time
  // that proves its clock wrong, and a synchronized one replaces a time that may be wrong.
  const bool is_newly_synchronized = clock.is_synchronized && !last.clock_trust.expects_sync;
  if (last.doubts_clock() || is_newly_synchronized) {
    last.clock_trust.expects_sync = true;
    put(storage::clock_trust_key, last.clock_trust);
    if (is_newly_synchronized && last.until != 0)
      put(storage::time_key, storage::TimeRow{last.resumes_at, clock.wall});
  }

  NARU_INVARIANT(start.node.incarnation >= stored.node.incarnation);
  // Store time never falls, and the downtime counts either whole or not at all.
  NARU_INVARIANT(last.resumes_at == last.store_until ||
                 last.resumes_at == last.store_until + last.downtime);
  // A clock that may be wrong expires nothing.
  const bool may_be_wrong = last.doubts_clock() || last.doubts_downtime || last.defers_downtime;
  NARU_INVARIANT(!may_be_wrong || last.resumes_at == last.store_until);
  NARU_INVARIANT(!last.doubts_clock() || !clock.is_synchronized);
  return start;
}

void describe_run(const storage::NodeRow& node, const LastRun& last, ShardSettings& settings) {
  settings.node = node.node;
  settings.incarnation = node.incarnation;
  settings.was_stopped = last.was_stopped;
  settings.fleet.last_run_until = last.until;
  settings.fleet.refused_until = last.refused_until;
}

ClockTrust trust_in_clock(const LastRun& last, bool is_synchronized, bool is_accepted) {
  if (is_synchronized) return ClockTrust::synchronized;
  return last.doubts_clock() && !is_accepted ? ClockTrust::doubted : ClockTrust::unknown;
}

// Goes by the earliest clock, so that no single one expires the cluster's data.
StoreMillis uncounted_downtime(const LastRun& last, const ClusterClock& cluster, WallMillis wall,
                               std::int64_t own_offset, StoreMillis own_store) {
  std::int64_t offset = std::min<std::int64_t>(0, own_offset);
  for (const auto& [peer, lead] : cluster.leads())
    offset = std::min(offset, cluster.offset_of(peer).value_or(0));
  const WallMillis earliest = wall + static_cast<WallMillis>(offset);
  const WallMillis counted = last.until + (own_store - last.resumes_at) + cluster.missed();
  return earliest - std::min(earliest, counted);
}

}  // namespace naru::broker
