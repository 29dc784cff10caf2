// broker/services/erasure/record_search.cpp
#include "broker/services/erasure/record_search.hpp"

#include "broker/calls/ask.hpp"
#include "broker/config/builtin_streams.hpp"
#include "broker/fleet/erasure/erasure_matcher.hpp"
#include "broker/fleet/erasure/lane_erasures.hpp"
#include "broker/mqtt/age_claim.hpp"
#include "broker/net/http/reply.hpp"
#include "broker/services/streams/stream_start.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/tables/stream_scan.hpp"

namespace naru::broker {

// One stream of one lane. step() runs on the reader thread, while the search waits for it.
struct StreamSearch {
  LaneId lane = 0;
  Bytes stream;
  StreamStart start;
  std::uint64_t end = 0;
  std::shared_ptr<ErasureMatcher> matcher;
  std::uint64_t next = 0;                                 // 0 before the first step.
  std::map<Bytes, std::vector<std::uint64_t>> offsets{};  // By owner_of_record().
  ErasureReport report{};
  std::set<WallMillis> late_arrivals{};

  // Returns the number of offsets that it has added.
  Result<std::size_t> step(const storage::KvStore& store) {
    if (next == 0) next = start.find(store, stream);
    std::size_t added = 0;
    const auto visit = [&](std::uint64_t offset, storage::StreamRow& row) {
      storage::MessageView message;
      if (!row.message || !storage::decode_message(*row.message, message)) return;
      const ErasureMatch match = matcher->match_record(stream, row, message);
      if (match == ErasureMatch::doubtful) report.name(ErasureItem::left_undated_records, stream);
      if (match != ErasureMatch::covered) return;
      report.count(ErasureItem::records);
      const storage::ErasureScope& scope = matcher->scope();
      if (is_of_device(scope, row.key, message) && scope.contains(message.stamp.received_at))
        return;
      offsets[owner_of_record(row.key, message)].push_back(offset);
      const bool is_report = row.key == scope.device && !message.topic.starts_with("$events/") &&
                             !quotes_state(message.topic) &&
                             !is_dead(static_cast<StreamNote>(row.note));
      if (is_report) {
        const WallMillis arrival = message.stamp.received_at;
        late_arrivals.insert(arrival);
        // A rule without `time` dates the values by the gateway's time, if the report has one.
        if (const WallMillis by_gateway = mqtt::gateway_time(message.properties, arrival))
          late_arrivals.insert(by_gateway);
      }
      ++added;
    };
    const auto reached = storage::scan_stream_step(store, {lane, stream, next}, end, visit);
    if (!reached) return reached.error();
    next = *reached;
    return added;
  }
};

namespace {

using SearchPlan = std::map<LaneId, std::vector<StreamSearch>>;

SearchPlan plan_record_search(ShardCore& core, const storage::ErasureScope& scope) {
  const auto matcher = std::make_shared<ErasureMatcher>(scope, core.settings().rules);
  SearchPlan plan;
  core.lanes().each_lane([&](LaneState& lane) {
    if (!core.lanes().context().decides(lane.lane())) return;
    std::vector<StreamSearch>& searches = plan[lane.lane()];
    const bool is_own = lane.lane() == cluster::lane_of(scope.device);
    for (const auto& [name, stream] : lane.streams()) {
      const bool is_shared =
          name == dead_letter_stream || can_be_builtin_stream(name, audit_events);
      // A stream that has too many keys stores events without one.
      const bool has_key = is_own && (stream.knows(scope.device) || stream.knows(""));
      if (stream.first() < stream.end() && (is_shared || has_key))
        searches.push_back(
            {lane.lane(), name, {lane.lane(), stream, scope.from}, stream.end(), matcher});
    }
  });
  return plan;
}

}  // namespace

awaitable<Result<void>> RecordSearch::advance(Control* control) {
  constexpr std::size_t named_max = 100'000;
  constexpr std::uint64_t search_seconds = 10;
  Question<SearchPlan> question = [scope = scope_](ShardCore& core) {
    return plan_record_search(core, scope);
  };
  const std::vector<SearchPlan> plans = co_await ask_all<SearchPlan>(control, std::move(question));
  const auto is_required = [this](const StreamSearch& search) {
    return !scope_.is_whole() && search.lane == cluster::lane_of(scope_.device);
  };
  std::vector<std::shared_ptr<StreamSearch>> searches;
  for (const SearchPlan& plan : plans) {
    for (const auto& [lane, streams] : plan) {
      auto& known = lanes_[lane];
      for (const StreamSearch& planned : streams) {
        std::shared_ptr<StreamSearch>& search = known[planned.stream];
        if (!search) search = std::make_shared<StreamSearch>(planned);
        search->end = planned.end;
        searches.insert(is_required(planned) ? searches.begin() : searches.end(), search);
      }
    }
  }
  const Patience patience{HttpRequest{}, search_seconds};
  for (const std::shared_ptr<StreamSearch>& search : searches) {
    while (search->next < search->end) {
      if (!is_required(*search) && (patience.over() || named_count_ > named_max)) break;
      std::function<Result<std::size_t>(const storage::KvStore&)> step =
          [search](const storage::KvStore& store) { return search->step(store); };
      const Result<std::size_t> added =
          co_await ask_store<Result<std::size_t>>(control, std::move(step));
      if (!added) co_return added.error();
      named_count_ += *added;
      if (is_required(*search) && *added != 0 && named_count_ > named_max) {
        co_return Error{
            Errc::invalid,
            "more than 100,000 records of this range were received after it; erase shorter ranges"};
      }
    }
  }
  co_return Result<void>{};
}

NamedRecords RecordSearch::named() const {
  NamedRecords named;
  for (const auto& [lane, streams] : lanes_) {
    auto& owners = named[lane];
    for (const auto& [name, search] : streams) {
      for (const auto& [owner, offsets] : search->offsets)
        owners[owner].push_back({name, search->end, offsets});
    }
  }
  return named;
}

std::set<WallMillis> RecordSearch::late_arrivals() const {
  std::set<WallMillis> times;
  for (const auto& [lane, streams] : lanes_) {
    for (const auto& [name, search] : streams)
      times.insert(search->late_arrivals.begin(), search->late_arrivals.end());
  }
  return times;
}

ErasureReport RecordSearch::report() const {
  ErasureReport report;
  for (const auto& [lane, streams] : lanes_) {
    for (const auto& [name, search] : streams) {
      report.add(search->report);
      if (search->next < search->end) report.name(ErasureItem::left_unsearched_streams, name);
    }
  }
  return report;
}

}  // namespace naru::broker
