// broker/app/store/node_retention.cpp
#include "broker/app/store/node_retention.hpp"

#include <map>
#include <mutex>

#include "broker/app/store/background_job.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

using RetentionShards = std::vector<std::unique_ptr<Shard>>;

class ThreadedRetentionHost final : public RetentionHost {
 public:
  ThreadedRetentionHost(const RetentionShards& shards, NodeRetention::AskBytes ask_bytes)
      : shards_(shards), ask_bytes_(std::move(ask_bytes)) {}

  std::size_t shards() const override { return shards_.size(); }
  void post(std::size_t shard, std::function<void(ShardCore&)> work) override {
    shards_[shard]->post(std::move(work));
  }
  void ask_bytes(Bytes stream, std::bitset<cluster::lane_count> lanes,
                 std::function<void(std::uint64_t)> then) override {
    ask_bytes_(std::move(stream), lanes, std::move(then));
  }
  void run_exclusively(const std::function<void()>& work) override {
    const std::lock_guard lock{mutex_};
    work();
  }

  void start_reading(std::function<void()> work) override { reading_.start(std::move(work)); }
  bool is_reading() const override { return reading_.is_running(); }
  void cancel_reading() override { reading_.cancel(); }

  bool is_cancelled() const override { return reading_.is_cancelled; }
  Instant now() const override { return SystemClock{}.now(); }
  void log_failed_read(BytesView stream, LaneId lane, const Error& error) override {
    log(Severity::warning, "stream_not_measured",
        {{"stream", stream}, {"lane", lane}, {"reason", error.text}});
  }

 private:
  const RetentionShards& shards_;
  const NodeRetention::AskBytes ask_bytes_;
  std::mutex mutex_;
  BackgroundJob reading_;
};

}  // namespace

void tell_of_left_streams(const RetentionShards& shards, const std::vector<StreamConfig>& streams) {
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

NodeRetention::NodeRetention(const RetentionShards& shards, const storage::KvStore& store,
                             AskBytes ask_bytes)
    : keeper_(std::make_shared<ThreadedRetentionHost>(shards, std::move(ask_bytes)), store) {}

}  // namespace naru::broker
