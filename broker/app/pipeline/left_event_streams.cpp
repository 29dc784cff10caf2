// broker/app/pipeline/left_event_streams.cpp
#include "broker/app/pipeline/left_event_streams.hpp"

#include <atomic>
#include <map>

#include "broker/config/alert_streams.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::broker {
namespace {

// The keys of one lane's records of a stream.
struct StoredRecords {
  Bytes oldest, newest, end;
};

// Reads the first record of the range that is not erased. Returns nothing if it finds none.
std::optional<bool> starts_with_event(const storage::KvStore& store, BytesView from, BytesView to) {
  constexpr int rows_max = 1'000;
  const auto stored = storage::scan_unpacked(store, storage::Family::stream, from, to);
  for (int rows = 0; rows < rows_max && stored->valid(); ++rows, stored->next()) {
    storage::StreamRow row;
    storage::MessageView message;
    if (!storage::decode_row(stored->value(), row) || !row.message ||
        !storage::decode_message(*row.message, message) || message.topic.empty())
      continue;
    return message.topic.starts_with("$events/alerts/") ||
           message.topic.starts_with("$events/trips/");
  }
  return std::nullopt;
}

bool holds_events(const storage::KvStore& store, const std::vector<StoredRecords>& lanes) {
  bool has_event = false;
  for (const StoredRecords& lane : lanes) {
    std::optional<bool> is_event = starts_with_event(store, lane.newest, lane.end);
    if (!is_event) is_event = starts_with_event(store, lane.oldest, lane.end);  // After an erasure.
    if (is_event == false) return false;
    has_event = has_event || is_event.has_value();
  }
  return has_event;
}

}  // namespace

struct LeftEventStreams::Survey {
  std::atomic<std::size_t> answers = 0;
  std::mutex mutex;  // Guards `streams` until all shards have answered.
  std::map<Bytes, std::vector<StoredRecords>> streams;
};

LeftEventStreams::LeftEventStreams(const Config& config, const storage::KvStore& store,
                                   const std::vector<std::unique_ptr<Shard>>& shards,
                                   RuleBook& rules)
    : candidates_(default_alert_streams(config)), store_(store), shards_(shards), rules_(rules) {}

void LeftEventStreams::tick(std::uint64_t round) {
  constexpr std::uint64_t survey_rounds = 60;
  if (!survey_ && round % survey_rounds == 1) ask_shards();
  if (!survey_ || survey_->answers != shards_.size()) return;
  std::vector<StreamConfig> left;
  for (const StreamConfig& each : candidates_) {
    if (holds_events(store_, survey_->streams[each.name])) left.push_back(each);
  }
  rules_.set_left_streams(std::move(left));
  survey_.reset();
}

void LeftEventStreams::ask_shards() {
  survey_ = std::make_shared<Survey>();
  for (const StreamConfig& each : candidates_) {
    if (!rules_.defines_stream(each.name)) survey_->streams.try_emplace(each.name);
  }
  for (const auto& shard : shards_) {
    shard->post([survey = survey_](ShardCore& core) {
      const std::lock_guard lock{survey->mutex};
      core.lanes().each_lane([&](const LaneState& lane) {
        for (const auto& [name, stream] : lane.streams()) {
          const auto wanted = survey->streams.find(name);
          if (wanted == survey->streams.end() || stream.records() == 0) continue;
          wanted->second.push_back({storage::stream_key(lane.lane(), name, stream.first()),
                                    storage::stream_key(lane.lane(), name, stream.end() - 1),
                                    storage::stream_key(lane.lane(), name, stream.end())});
        }
      });
      ++survey->answers;
    });
  }
}

}  // namespace naru::broker
