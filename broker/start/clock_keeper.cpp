// broker/start/clock_keeper.cpp
#include "broker/start/clock_keeper.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/session/leader/lane_commands.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr StoreMillis idle_time_write_interval = 600'000;
constexpr std::uint64_t idle_time_write_rounds = 600, uptime_write_rounds = 10;

}  // namespace

void ClockKeeper::add_time(storage::Batch& batch, StoreMillis time, WallMillis wall) {
  if (time_kept_ != 0 && time < time_kept_ + 1'000) return;
  NARU_INVARIANT(time >= last_.resumes_at);
  time_kept_ = time;
  // The next start must doubt a slow clock too, also where no ClockTrustRow can be stored.
  if (last_.doubts_clock() && held_commands_ != 0)
    wall = std::max(wall, last_.until + (time - last_.resumes_at));
  batch.put(storage::Family::meta, storage::time_key,
            storage::encode_row(storage::TimeRow{time, wall}));
}

storage::Batch ClockKeeper::rows_of_stop(std::uint32_t incarnation, bool is_clean, StoreMillis time,
                                         WallMillis wall) {
  storage::Batch batch;
  time_kept_ = 0;
  add_time(batch, time, wall);
  if (is_clean) {
    batch.put(storage::Family::meta, storage::stop_key,
              storage::encode_row(storage::StopRow{incarnation}));
  }
  return batch;
}

// An idle node writes nothing, with three exceptions. While stored data waits for a deadline, store
// time is saved now and then, or a node that loses power daily would never reach it. And a step of
// the wall clock is saved, or the next start would take it for downtime. And while clients
// are connected the time is saved, since after a crash it is when they were last seen. A
// replicated node leaves that to the next leader.
void ClockKeeper::store_clock(const Round& round, const Shards& shards) {
  const std::uint64_t period = round.spares_disk ? idle_time_write_rounds : uptime_write_rounds;
  const bool is_idle = round.store_now >= time_kept_ + uptime_write_rounds * 1000 / 2;
  if (round.number % period == 0 && is_idle && !round.is_replicated) {
    shards.post_to_all([this](ShardCore& core) {
      if (core.settings().fleet.devices_per_lane == 0) return;
      core.lanes().each_lane([&](const LaneState& lane) {
        if (!core.lanes().present_in(lane.lane()).empty()) is_time_needed_ = true;
      });
    });
  }
  const bool was_set = note_wall(settings_, round.store_now, round.wall);
  const StoreMillis last = std::max({time_kept_.load(), asked_at_, last_.resumes_at});
  if (round.store_now >= last + idle_time_write_interval) {
    asked_at_ = round.store_now;
    shards.post_to_all([this](ShardCore& core) {
      if (core.lanes().waits_for_time()) is_time_needed_ = true;
    });
  }
  if (!is_time_needed_.exchange(false) && !was_set) return;
  time_kept_ = 0;
  shards.post_to_first([row = storage::encode_row(settings_)](ShardCore& core) {
    core.lanes().put_meta(storage::clock_key, row);
  });
}

// A doubt outlives this run only while commands are held, so a machine without NTP gets over it.
void ClockKeeper::store_trust(const Round& round, bool peers_hold_commands,
                              std::vector<storage::ClockTrustRow::Peer> leads,
                              const Shards& shards) {
  constexpr std::uint64_t election_rounds = 30;  // Until then, no command may be known yet.
  const bool may_hold = round.number == 0 || held_commands_ != 0 || peers_hold_commands ||
                        (round.is_replicated && round.number < election_rounds);
  const storage::ClockTrustRow row{round.is_synchronized || (round.is_doubted && may_hold),
                                   std::move(leads)};
  if (row == (trust_ ? *trust_ : last_.clock_trust)) return;
  trust_ = row;
  shards.post_to_first([value = storage::encode_row(row)](ShardCore& core) {
    core.lanes().put_meta(storage::clock_trust_key, value);
  });
}

ClockKeeper::Trust ClockKeeper::end_doubts(const Round& round) {
  const bool ends_doubt =
      last_.doubts_clock() && !round.is_doubted && !std::exchange(has_ended_doubt_, true);
  if (last_.doubts_downtime && round.is_synchronized && !std::exchange(has_synchronized_, true))
    return Trust::synchronized;
  return ends_doubt ? Trust::confirmed : Trust::unchanged;
}

void ClockKeeper::release_commands(const Shards& shards) {
  shards.post_to_all([](ShardCore& core) { core.lanes().commands().trust_clock(); });
}

}  // namespace naru::broker
