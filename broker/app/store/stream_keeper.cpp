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
#include "storage/tables/schema.hpp"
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
  std::bitset<cluster::lane_count> led;
  SpansOfLanes spans;
};

// A node can keep its lanes' share of the limit. While lanes arrive or leave one by one, a few busy
// ones would exceed theirs, so the share is at least an equal part among the nodes that lead lanes.
std::uint64_t share_of_limit(std::uint64_t limit, std::size_t lanes_led,
                             const ShardSettings& settings) {
  std::set<MemberNumber> leaders{settings.cluster.member};
  for (const Place leader : settings.cluster.leaders) {
    if (leader != nowhere) leaders.insert(member_of(leader));
  }
  return std::max<std::uint64_t>(limit / cluster::lane_count * lanes_led, limit / leaders.size());
}

// Divides the limit by what each node holds, so that no two nodes delete the same excess.
std::uint64_t part_of_limit(std::uint64_t limit, const SpansOfLanes& lanes,
                            std::uint64_t elsewhere) {
  double own = 1;
  for (const auto& [lane, spans] : lanes) {
    for (const RecordSpan& span : spans) own += static_cast<double>(span.bytes);
  }
  return static_cast<std::uint64_t>(static_cast<double>(limit) * own /
                                    (own + static_cast<double>(elsewhere)));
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

void trim_lanes(const AllShards& shards, const Bytes& stream,
                const LaneStreams::FirstToKeep& first_to_keep) {
  for (const auto& shard : shards) {
    shard->post([stream, first_to_keep](ShardCore& core) {
      core.lanes().streams().enforce_retention(stream, first_to_keep);
    });
  }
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
  // If set, the span has no date, and its records from before this time are to be deleted.
  std::optional<StoreMillis> since{};
};

// Any thread.
class StreamKeeper::ReadList {
 public:
  void add(Read read) {
    const std::lock_guard lock{mutex_};
    reads_.try_emplace({read.stream, read.lane, read.since ? 0 : read.span.end}, read);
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
  std::map<std::tuple<Bytes, LaneId, std::uint64_t>, Read> reads_;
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

void StreamKeeper::tick(const std::vector<StreamConfig>& streams, const storage::ClockRow& clock,
                        StoreMillis now) {
  std::vector<Read> reads = wanted_ ? wanted_->sorted() : std::vector<Read>{};
  std::erase_if(reads, [this](const Read& read) { return !is_due(read); });
  if (!reads.empty()) reading_.start([this, reads, clock, now] { read_spans(reads, clock, now); });
  wanted_ = reading_.is_running() || now < paused_until_ ? nullptr : std::make_shared<ReadList>();
  trim_by_age(streams, now);
  for (const StreamConfig& stream : streams) {
    if (stream.retention_bytes != 0) trim_by_size(stream.name, stream.retention_bytes);
  }
}

// Each shard is woken once for all streams.
void StreamKeeper::trim_by_age(const std::vector<StreamConfig>& streams, StoreMillis now) {
  std::vector<std::pair<Bytes, LaneStreams::FirstToKeep>> trims;
  trims.reserve(streams.size());
  for (const StreamConfig& each : streams) {
    const StoreMillis since = now - static_cast<StoreMillis>(each.retention.count());
    trims.emplace_back(each.name, [stream = each.name, since, wanted = wanted_](
                                      LaneId lane, const StreamLane& records) {
      const std::uint64_t point = std::max(records.first(), records.trim_point(since));
      const RecordSpan undated{point, records.dates().first(records.end())};
      if (wanted && undated.begin < undated.end) wanted->add({stream, lane, undated, since});
      return point;
    });
  }
  for (const auto& shard : shards_) {
    shard->post([trims](ShardCore& core) {
      for (const auto& [stream, first_to_keep] : trims)
        core.lanes().streams().enforce_retention(stream, first_to_keep);
    });
  }
}

// The shard that answers last makes the plan.
void StreamKeeper::trim_by_size(const Bytes& stream, std::uint64_t limit) {
  const auto survey_lanes = [survey = std::make_shared<SizeSurvey>(), &shards = shards_,
                             wanted = wanted_, ask_bytes = ask_bytes_, stream,
                             limit](ShardCore& core) {
    const std::lock_guard lock{survey->mutex};
    core.lanes().each_lane([&](const LaneState& lane) {
      if (!core.lanes().context().decides(lane.lane())) return;
      survey->led.set(lane.lane());
      const auto found = lane.streams().find(stream);
      if (found != lane.streams().end()) survey->spans[lane.lane()] = found->second.spans().all();
    });
    if (++survey->answers != shards.size()) return;
    const std::uint64_t share = share_of_limit(limit, survey->led.count(), core.settings());
    if (!may_exceed(survey->spans, share)) return;
    const auto trim = [survey, &shards, wanted, stream, limit, share](std::uint64_t elsewhere) {
      const SizePlan plan = plan_size_limit(
          survey->spans, std::max(share, part_of_limit(limit, survey->spans, elsewhere)));
      for (const auto& [lane, span] : plan.to_read) {
        if (wanted) wanted->add({stream, lane, span});
      }
      trim_lanes(shards, stream, [points = plan.first_to_keep](LaneId lane, const StreamLane&) {
        return points.contains(lane) ? points.at(lane) : 0;
      });
    };
    // A node can also keep what the others leave unused, so a lane's move deletes nothing.
    const bool can_ask =
        !survey->led.all() && core.settings().cluster.supports(feature::stream_facts);
    can_ask ? ask_bytes(stream, ~survey->led, trim) : trim(UINT64_MAX);
  };
  for (const auto& shard : shards_) shard->post(survey_lanes);
}

// Undated records are deleted about once a minute, as dated ones are.
bool StreamKeeper::is_due(const Read& read) const {
  const auto oldest = oldest_undated_.find({read.stream, read.lane});
  return !read.since || oldest == oldest_undated_.end() ||
         is_earlier(oldest->second + 60'000, *read.since);
}

Result<void> StreamKeeper::measure(const Read& read, const StoreTime& store_time) {
  auto found = read_span(store_, read.lane, read.stream, read.span, reading_.is_cancelled);
  if (!found) return found.error();
  if (reading_.is_cancelled) return {};
  found->date_by_receipt(store_time);
  shards_[read.lane % shards_.size()]->post([read, spans = std::move(*found)](ShardCore& core) {
    if (core.lanes().leads(read.lane))
      core.lanes().lane(read.lane).stream(read.stream).on_read(read.span, spans);
  });
  return {};
}

// A record without a date goes by its time of receipt, but never before its predecessor.
Result<void> StreamKeeper::trim_undated(const Read& read, StoreMillis since,
                                        const StoreTime& store_time) {
  const auto rows = store_.scan(storage::Family::stream,
                                storage::stream_key(read.lane, read.stream, read.span.begin),
                                storage::stream_key(read.lane, read.stream, read.span.end));
  StoreMillis& oldest = oldest_undated_[{read.stream, read.lane}] = since;
  std::uint64_t point = 0;
  for (storage::StreamRow row; rows->valid() && !reading_.is_cancelled; rows->next()) {
    storage::MessageView message;
    const auto key = storage::StreamRecordKey::parse(rows->key());
    if (!key || !storage::decode_row(rows->value(), row) || !row.message ||
        !storage::decode_message(*row.message, message))
      continue;
    oldest = store_time(message.stamp.received_at);
    if (!is_earlier(oldest, since)) break;
    point = key->offset + 1;
  }
  trim_lanes(shards_, read.stream, [own = read.lane, point](LaneId lane, const StreamLane&) {
    return lane == own ? point : 0;
  });
  return rows->status();
}

void StreamKeeper::read_spans(const std::vector<Read>& reads, const storage::ClockRow& clock,
                              StoreMillis now) {
  const Instant end = SystemClock{}.now() + span_reads_time;
  const StoreTime store_time = [&](WallMillis at) {
    return storage::latest_store_time(clock, at, now);
  };
  for (const Read& read : reads) {
    const Result<void> done =
        read.since ? trim_undated(read, *read.since, store_time) : measure(read, store_time);
    if (!done) {
      log(Severity::warning, "stream_not_measured",
          {{"stream", read.stream}, {"lane", read.lane}, {"reason", done.error().text}});
      paused_until_ = now + span_read_retry;
    }
    if (reading_.is_cancelled || SystemClock{}.now() >= end) return;
  }
}

}  // namespace naru::broker
