// broker/shard/retention/stream_keeper.cpp
#include "broker/shard/retention/stream_keeper.hpp"

#include <algorithm>
#include <map>
#include <set>

#include "broker/session/context/planted_fault.hpp"
#include "broker/session/leader/lane_streams.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/stream/size_limit.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_scan.hpp"

namespace naru::broker {

namespace {

// Then the list is made again, so that a small stream does not wait for all of a large one.
constexpr Seconds span_reads_time{5};
constexpr StoreMillis span_read_retry = 60'000;

// What the shards report about the lanes that they lead.
struct SizeSurvey {
  std::size_t answers = 0;
  std::bitset<cluster::lane_count> led;
  SpansOfLanes spans;

  void add_lanes(ShardCore& core, const Bytes& stream) {
    core.lanes().each_lane([&](const LaneState& lane) {
      if (!core.lanes().context().decides(lane.lane())) return;
      NARU_INVARIANT(!led[lane.lane()]);  // It would count twice.
      led.set(lane.lane());
      const auto found = lane.streams().find(stream);
      if (found == lane.streams().end()) return;
      std::vector<RecordSpan>& own = spans[lane.lane()] = found->second.spans().all();
      if (core.settings().planted != PlantedFault::estimate_sizes) return;
      for (RecordSpan& span : own) span.bytes = (span.end - span.begin) * 512;
    });
    ++answers;
  }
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

// Returns true if the plan deletes nothing, or the exact sizes alone exceed the limit.
bool is_proven(const SizePlan& plan, const SpansOfLanes& lanes, std::uint64_t limit) {
  std::uint64_t bytes = 0;
  for (const auto& [lane, spans] : lanes) {
    for (const RecordSpan& span : spans)
      bytes += span.size == RecordSpan::Size::exact ? span.bytes : 0;
  }
  return plan.first_to_keep.empty() || bytes > limit;
}

void post_to_shards(RetentionHost& host, const std::function<void(ShardCore&)>& work) {
  for (std::size_t shard = 0; shard < host.shards(); ++shard) host.post(shard, work);
}

void trim_lanes(RetentionHost& host, const Bytes& stream,
                const LaneStreams::FirstToKeep& first_to_keep) {
  post_to_shards(host, [stream, first_to_keep](ShardCore& core) {
    core.lanes().streams().enforce_retention(stream, first_to_keep);
  });
}

Result<RecordSpans> read_span(const storage::KvStore& store, LaneId lane, BytesView stream,
                              const RecordSpan& span, const RetentionHost& host) {
  RecordSpans found;
  const auto add = [&](std::uint64_t offset, const storage::StreamRow& row) {
    storage::MessageView message;
    if (row.message && storage::decode_message(*row.message, message))
      found.add(offset, row.key.size() + row.message->size(), message.stamp.received_at);
  };
  for (std::uint64_t next = span.begin; next < span.end && !host.is_cancelled();) {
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
  explicit ReadList(std::shared_ptr<RetentionHost> host) : host_(std::move(host)) {}

  void add(Read read) {
    NARU_INVARIANT(read.span.begin < read.span.end);
    host_->run_exclusively([&] {
      reads_.try_emplace({read.stream, read.lane, read.since ? 0 : read.span.end}, read);
    });
  }
  // Returns the smallest first.
  std::vector<Read> sorted() {
    std::vector<Read> reads;
    host_->run_exclusively([&] {
      for (const auto& [name, read] : reads_) reads.push_back(read);
    });
    std::ranges::sort(reads, {}, [](const Read& read) { return read.span.bytes; });
    return reads;
  }

 private:
  const std::shared_ptr<RetentionHost> host_;
  std::map<std::tuple<Bytes, LaneId, std::uint64_t>, Read> reads_;
};

void StreamKeeper::tick(const std::vector<StreamRetention>& streams, const storage::ClockRow& clock,
                        StoreMillis now) {
  std::vector<Read> reads = wanted_ ? wanted_->sorted() : std::vector<Read>{};
  std::erase_if(reads, [this](const Read& read) { return !is_due(read); });
  if (!reads.empty()) {
    NARU_INVARIANT(!host_->is_reading());
    host_->start_reading([this, reads, clock, now] { read_spans(reads, clock, now); });
  }
  wanted_ =
      host_->is_reading() || now < paused_until_ ? nullptr : std::make_shared<ReadList>(host_);
  trim_by_age(streams, now);
  for (const StreamRetention& each : streams) {
    if (each.bytes != 0) trim_by_size(each.stream, each.bytes);
  }
}

// Each shard is woken once for all streams.
void StreamKeeper::trim_by_age(const std::vector<StreamRetention>& streams, StoreMillis now) {
  post_to_shards(*host_, [streams, now, wanted = wanted_](ShardCore& core) {
    const int divisor = core.settings().planted == PlantedFault::halve_retention ? 2 : 1;
    for (const StreamRetention& each : streams) {
      const StoreMillis since = now - static_cast<StoreMillis>(each.age.count() / divisor);
      const auto first_to_keep = [&](LaneId lane, const StreamLane& records) {
        const std::uint64_t held = each.first_held(core.lanes().lane(lane));
        const std::uint64_t point = std::max(records.first(), records.trim_point(since));
        const RecordSpan undated{point, std::min(held, records.dates().first(records.end()))};
        if (wanted && undated.begin < undated.end) wanted->add({each.stream, lane, undated, since});
        const RecordSpan* const unread = each.can_give_way() ? records.spans().unread() : nullptr;
        if (wanted && unread != nullptr) wanted->add({each.stream, lane, *unread});
        return std::min(point, held);
      };
      core.lanes().streams().enforce_retention(each.stream, std::cref(first_to_keep));
    }
  });
}

// The shard that answers last makes the plan.
void StreamKeeper::trim_by_size(const Bytes& stream, std::uint64_t limit) {
  post_to_shards(*host_, [survey = std::make_shared<SizeSurvey>(), host = host_, wanted = wanted_,
                          stream, limit](ShardCore& core) {
    bool is_last = false;
    host->run_exclusively([&] {
      survey->add_lanes(core, stream);
      is_last = survey->answers == host->shards();
    });
    if (!is_last) return;
    const std::uint64_t share = share_of_limit(limit, survey->led.count(), core.settings());
    if (!may_exceed(survey->spans, share)) return;
    const auto trim = [survey, host, wanted, stream, limit, share](std::uint64_t elsewhere) {
      const std::uint64_t own = std::max(share, part_of_limit(limit, survey->spans, elsewhere));
      const SizePlan plan = plan_size_limit(survey->spans, own);
      NARU_INVARIANT(is_proven(plan, survey->spans, own));
      for (const auto& [lane, span] : plan.to_read) {
        if (wanted) wanted->add({stream, lane, span});
      }
      trim_lanes(*host, stream, [points = plan.first_to_keep](LaneId lane, const StreamLane&) {
        return points.contains(lane) ? points.at(lane) : 0;
      });
    };
    // A node can also keep what the others leave unused, so a lane's move deletes nothing.
    survey->led.all() ? trim(UINT64_MAX) : host->ask_bytes(stream, ~survey->led, trim);
  });
}

// Undated records are deleted about once a minute, as dated ones are.
bool StreamKeeper::is_due(const Read& read) const {
  const auto oldest = oldest_undated_.find({read.stream, read.lane});
  return !read.since || oldest == oldest_undated_.end() ||
         is_earlier(oldest->second + 60'000, *read.since);
}

Result<void> StreamKeeper::measure(const Read& read, const StoreTime& store_time) {
  auto found = read_span(store_, read.lane, read.stream, read.span, *host_);
  if (!found) return found.error();
  if (host_->is_cancelled()) return {};
  found->date_by_receipt(store_time);
  host_->post(read.lane % host_->shards(), [read, spans = std::move(*found)](ShardCore& core) {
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
  for (storage::StreamRow row; rows->valid() && !host_->is_cancelled(); rows->next()) {
    storage::MessageView message;
    const auto key = storage::StreamRecordKey::parse(rows->key());
    if (!key || !storage::decode_row(rows->value(), row) || !row.message ||
        !storage::decode_message(*row.message, message))
      continue;
    oldest = store_time(message.stamp.received_at);
    if (!is_earlier(oldest, since)) break;
    point = key->offset + 1;
  }
  trim_lanes(*host_, read.stream, [own = read.lane, point](LaneId lane, const StreamLane&) {
    return lane == own ? point : 0;
  });
  return rows->status();
}

void StreamKeeper::read_spans(const std::vector<Read>& reads, const storage::ClockRow& clock,
                              StoreMillis now) {
  const Instant end = host_->now() + span_reads_time;
  const StoreTime store_time = [&](WallMillis at) {
    return storage::latest_store_time(clock, at, now);
  };
  for (const Read& read : reads) {
    const Result<void> done =
        read.since ? trim_undated(read, *read.since, store_time) : measure(read, store_time);
    if (!done) {
      host_->log_failed_read(read.stream, read.lane, done.error());
      paused_until_ = now + span_read_retry;
    }
    if (host_->is_cancelled() || host_->now() >= end) return;
  }
}

}  // namespace naru::broker
