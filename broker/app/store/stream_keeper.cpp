#include "broker/app/store/stream_keeper.hpp"

#include <algorithm>
#include <map>
#include <mutex>
#include <set>

#include "broker/session/leader/lane_streams.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/stream/size_limit.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/log.hpp"
#include "storage/tables/stream_scan.hpp"

namespace naru::broker {

namespace {

using AllShards = std::vector<std::unique_ptr<Shard>>;

// Then the list is made again, so that a small stream does not wait for all of a large one.
constexpr Seconds span_reads_time{5};
constexpr StoreMillis span_read_retry = 60'000;

// What the shards report about the lanes that they lead.
struct SizeSurvey {
  std::mutex mutex;
  std::size_t answers = 0;
  std::size_t lanes_led = 0;
  SpansOfLanes spans;
};

// A node has its lanes' share of the limit. While lanes arrive or leave one by one, a few busy ones
// would exceed theirs, so the share is at least an equal part among the nodes that lead lanes.
std::uint64_t share_of_limit(std::uint64_t limit, std::size_t lanes_led,
                             const ShardSettings& settings) {
  std::set<MemberNumber> leaders{settings.cluster.member};
  for (const Place leader : settings.cluster.leaders) {
    if (leader != nowhere) leaders.insert(member_of(leader));
  }
  return std::max<std::uint64_t>(limit / cluster::lane_count * lanes_led, limit / leaders.size());
}

bool may_exceed(const SpansOfLanes& lanes, std::uint64_t limit) {
  std::uint64_t bytes = 0;
  for (const auto& [lane, spans] : lanes) {
    for (const RecordSpan& span : spans) {
      if (span.size == RecordSpan::Size::unread) return true;
      bytes += span.bytes;
    }
  }
  return bytes > limit;
}

Result<RecordSpans> read_span(const storage::KvStore& store, LaneId lane, BytesView stream,
                              const RecordSpan& span, const std::atomic<bool>& is_cancelled) {
  RecordSpans found;
  const auto add = [&](std::uint64_t offset, const storage::StreamRow& row) {
    storage::MessageView message;
    if (row.message && storage::decode_message(*row.message, message))
      found.add(offset, row.key.size() + row.message->size(), message.stamp.received_at);
  };
  for (std::uint64_t next = span.begin; next < span.end && !is_cancelled;) {
    const auto reached = storage::scan_stream_step(store, {lane, stream, next}, span.end, add);
    if (!reached) return reached.error();
    next = *reached;
  }
  return found;
}

}  // namespace

struct StreamKeeper::Read {
  Bytes stream;
  LaneId lane = 0;
  RecordSpan span;
};

// Any thread.
class StreamKeeper::ReadList {
 public:
  void add(Read read) {
    const std::lock_guard lock{mutex_};
    reads_.try_emplace({read.stream, read.lane, read.span.end}, read);
  }
  // Returns the smallest first.
  std::vector<Read> sorted() {
    const std::lock_guard lock{mutex_};
    std::vector<Read> reads;
    reads.reserve(reads_.size());
    for (const auto& [name, read] : reads_) reads.push_back(read);
    std::ranges::sort(reads, {}, [](const Read& read) { return read.span.bytes; });
    return reads;
  }

 private:
  std::mutex mutex_;
  std::map<std::tuple<Bytes, LaneId, std::uint64_t>, Read> reads_;  // Both limits can want one.
};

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

StreamKeeper::~StreamKeeper() {
  is_cancelled_ = true;
  if (reading_.valid()) reading_.wait();
}

void StreamKeeper::tick(const std::vector<StreamConfig>& streams, const storage::ClockRow& clock,
                        StoreMillis now) {
  if (reading_.valid() && reading_.wait_for(Seconds{0}) == std::future_status::ready)
    paused_until_ = reading_.get();
  std::vector<Read> reads = wanted_ ? wanted_->sorted() : std::vector<Read>{};
  if (!reads.empty()) {
    reading_ = std::async(std::launch::async, &StreamKeeper::read_spans, this, std::move(reads),
                          clock, now);
  }
  wanted_ = reading_.valid() || now < paused_until_ ? nullptr : std::make_shared<ReadList>();
  for (const StreamConfig& stream : streams) {
    const auto kept = static_cast<StoreMillis>(stream.retention.count());
    if (now > kept) trim_by_age(stream.name, now - kept);
    if (stream.retention_bytes != 0) trim_by_size(stream.name, stream.retention_bytes);
  }
}

void StreamKeeper::trim_by_age(const Bytes& stream, StoreMillis since) {
  const auto first_to_keep = [stream, since, wanted = wanted_](LaneId lane,
                                                               const StreamLane& records) {
    const std::uint64_t point = records.trim_point(since);
    const RecordSpan* const unread = records.spans().unread();
    if (unread == nullptr || point <= records.first()) return point;
    if (wanted) wanted->add({stream, lane, *unread});
    return records.first();
  };
  for (const auto& shard : shards_) {
    shard->post([stream, first_to_keep](ShardCore& core) {
      core.lanes().streams().enforce_retention(stream, first_to_keep);
    });
  }
}

// The shard that answers last makes the plan.
void StreamKeeper::trim_by_size(const Bytes& stream, std::uint64_t limit) {
  const auto survey_lanes = [survey = std::make_shared<SizeSurvey>(), &shards = shards_,
                             wanted = wanted_, stream, limit](ShardCore& core) {
    const std::lock_guard lock{survey->mutex};
    core.lanes().each_lane([&](const LaneState& lane) {
      if (!core.lanes().context().decides(lane.lane())) return;
      ++survey->lanes_led;
      const auto found = lane.streams().find(stream);
      if (found != lane.streams().end()) survey->spans[lane.lane()] = found->second.spans().all();
    });
    if (++survey->answers != shards.size()) return;
    const std::uint64_t share = share_of_limit(limit, survey->lanes_led, core.settings());
    if (!may_exceed(survey->spans, share)) return;
    const SizePlan plan = plan_size_limit(std::move(survey->spans), share);
    for (const auto& [lane, span] : plan.to_read) {
      if (wanted) wanted->add({stream, lane, span});
    }
    const auto first_to_keep = [points = plan.first_to_keep](LaneId lane, const StreamLane&) {
      return points.contains(lane) ? points.at(lane) : 0;
    };
    for (const auto& shard : shards) {
      shard->post([stream, first_to_keep](ShardCore& each) {
        each.lanes().streams().enforce_retention(stream, first_to_keep);
      });
    }
  };
  for (const auto& shard : shards_) shard->post(survey_lanes);
}

StoreMillis StreamKeeper::read_spans(std::vector<Read> reads, const storage::ClockRow& clock,
                                     StoreMillis now) {
  const Instant end = SystemClock{}.now() + span_reads_time;
  StoreMillis retry_at = 0;
  for (Read& read : reads) {
    auto found = read_span(store_, read.lane, read.stream, read.span, is_cancelled_);
    if (is_cancelled_) break;
    if (!found) {
      log(Severity::warning, "stream_not_measured",
          {{"stream", read.stream}, {"lane", read.lane}, {"reason", found.error().text}});
      retry_at = now + span_read_retry;
      continue;
    }
    found->date_by_receipt([&](WallMillis received_at) {
      return storage::latest_store_time(clock, received_at, now);
    });
    Shard& shard = *shards_[read.lane % shards_.size()];
    shard.post([done = std::move(read), spans = std::move(*found)](ShardCore& core) {
      if (!core.lanes().leads(done.lane)) return;
      core.lanes().lane(done.lane).stream(done.stream).on_read(done.span, spans);
    });
    if (SystemClock{}.now() >= end) break;
  }
  return retry_at;
}

}  // namespace naru::broker
