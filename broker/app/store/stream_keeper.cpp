#include "broker/app/store/stream_keeper.hpp"

#include <map>
#include <mutex>

#include "broker/session/leader/lane_streams.hpp"
#include "broker/session/shard_core.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace {

using AllShards = std::vector<std::unique_ptr<Shard>>;

// A trim writes down how far each key has come: there is one for each twentieth of the limit.
constexpr std::uint64_t room_made = 20;

struct Tally {
  explicit Tally(std::size_t shards) : open(shards) {}
  std::mutex mutex;
  std::size_t open;
  std::size_t lanes = 0;
  AgeTally ages;
};

std::size_t lanes_led(const ShardSettings& settings) {
  std::size_t led = 0;
  for (std::size_t lane = 0; lane < cluster::lane_count; ++lane) {
    if (settings.leader_of(static_cast<LaneId>(lane)) == settings.place()) ++led;
  }
  return led;
}

void trim(const AllShards& shards, const std::string& stream, LaneStreams::KeepSince since) {
  for (const auto& shard : shards) {
    shard->post([stream, since](ShardCore& core) {
      core.lanes().streams().enforce_retention(stream, since);
    });
  }
}

// This node has its share of the limit: that of its lanes. The shard that counts last knows what is
// too much.
void trim_to_size(const AllShards& shards, const StreamConfig& stream, StoreMillis now) {
  const auto tally = std::make_shared<Tally>(shards.size());
  for (const auto& shard : shards) {
    shard->post(
        [tally, now, &shards, name = stream.name, limit = stream.retention_bytes](ShardCore& core) {
          const std::lock_guard lock{tally->mutex};
          core.lanes().streams().tally_ages(name, tally->ages);
          tally->lanes += lanes_led(core.settings());
          if (--tally->open != 0) return;
          const std::uint64_t share = limit / cluster::lane_count * tally->lanes;
          if (tally->ages.total() <= share) return;
          const auto age = tally->ages.age_of(share - share / room_made);
          if (age && *age < now) trim(shards, name, {.by_bytes = now - *age});
        });
  }
}

}  // namespace

void tell_of_left_streams(const AllShards& shards, const std::vector<StreamConfig>& streams) {
  std::map<Bytes, std::uint64_t> left;
  for (const auto& shard : shards) {
    shard->core().lanes().each_lane([&](const LaneState& lane) {
      for (const auto& [name, stream] : lane.streams()) left[name] += stream.records();
    });
  }
  for (const StreamConfig& each : streams) left.erase(each.name);
  for (const auto& [name, records] : left) {
    if (records == 0) continue;
    log(Severity::notice, "stream_left",
        {{"stream", name},
         {"records", records},
         {"text",
          "the stream is no longer configured; its records are kept until you run `naru stream "
          "clear`, but events of alerts and trips still expire"}});
  }
}

void trim_streams(const AllShards& shards, const std::vector<StreamConfig>& streams,
                  StoreMillis now) {
  for (const StreamConfig& stream : streams) {
    const auto kept = static_cast<StoreMillis>(stream.retention.count());
    if (now > kept) trim(shards, stream.name, {.by_time = now - kept});
    if (stream.retention_bytes != 0) trim_to_size(shards, stream, now);
  }
}

}  // namespace naru::broker
