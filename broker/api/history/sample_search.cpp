// broker/api/history/sample_search.cpp
#include "broker/api/history/sample_search.hpp"

#include <algorithm>
#include <set>

#include "broker/calls/ask.hpp"
#include "broker/fleet/history/sample_backlog_watch.hpp"
#include "broker/mqtt/age_claim.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/base/features_6.hpp"

namespace naru::broker {
namespace {

struct SampleSource {
  DeviceScan scan;
  std::vector<DeviceScan> late_scans{};  // Of the periods in which late reports were received.
  bool knows_late = false;               // Set if those have all late reports of the stream.
};

struct SampleSources {
  RuleSnapshot rules;
  std::vector<SampleSource> streams;
  bool has_rule = false;
};

bool all_writers_feed_state(const RuleSet& rules, BytesView stream) {
  RuleSet some;
  std::ranges::copy_if(rules, std::back_inserter(some),
                       [](const Rule& rule) { return rule.stream == state_stream && !rule.where; });
  return std::ranges::all_of(rules, [&](const Rule& writer) {
    if (writer.name.empty() || writer.stream != stream) return true;
    some.push_back(writer);
    const bool feeds = feeds_state(some, stream);
    some.pop_back();
    return feeds;
  });
}

// The state notes the late reports, so it knows only those that reach it.
void plan_late_scans(ShardCore& core, const SampleSearch& search, SampleSource& source) {
  constexpr WallMillis clock_skew = 60'000, after_range = 3'600'000;
  if (search.is_exhaustive || search.received_before != UINT64_MAX) return;
  const DeviceTable& table = core.lanes().lane(cluster::lane_of(search.device)).devices();
  source.knows_late = core.settings().cluster.supports(feature::late_uploads) &&
                      table.find({DeviceRowKind::state, search.device}) != nullptr &&
                      all_writers_feed_state(*core.settings().rules.rules, source.scan.stream);
  const LateUploads uploads =
      LateUploads::decode(table.find({DeviceRowKind::late_uploads, search.device}));
  const WallMillis until = std::min<WallMillis>(search.times.to, INT64_MAX) + after_range;
  for (const LateUploads::Period& period : uploads.reaching(until)) {
    if (period.to < search.times.from) continue;
    if (auto scan = plan_device_scan(core, search.device, source.scan.stream, period.from)) {
      scan->may_be_trimmed = false;
      scan->until = period.to + clock_skew;
      source.late_scans.push_back(std::move(*scan));
    }
  }
}

// Only rules' streams count. A key of the audit stream or of the dead letters is not a device.
Result<SampleSources> find_sample_sources(ShardCore& core, const SampleSearch& search) {
  SampleSources sources{core.settings().rules, {}};
  const RuleSet& rules = *sources.rules.rules;
  std::set<BytesView> streams;
  for (const Rule& rule : rules) {
    if (rule.name.empty() || rule.stream == state_stream) continue;
    if (search.stream.empty() || rule.stream == search.stream) streams.insert(rule.stream);
  }
  if (streams.empty() && !search.stream.empty()) {
    return Error{Errc::not_found, "no rule writes to a stream '" + search.stream.substr(0, 80) +
                                      "'; omit stream, or see naru rule list"};
  }
  sources.has_rule = !streams.empty();
  std::vector<SampleSource> others;
  for (const BytesView stream : streams) {
    if (auto scan = plan_device_scan(core, search.device, stream, search.times.from))
      (feeds_state(rules, stream) ? sources.streams : others).push_back({std::move(*scan)});
  }
  if (std::ranges::none_of(sources.streams, &DeviceScan::has_records, &SampleSource::scan))
    sources.streams.insert(sources.streams.end(), others.begin(), others.end());
  for (SampleSource& source : sources.streams) plan_late_scans(core, search, source);
  return sources;
}

// For a record without samples. A shadow's whole `documents` has none if it wrote no value.
bool is_omitted_quote(const storage::MessageView& message) {
  return quotes_state(message.topic) &&
         message.payload.find(R"("current":{"state":)") == BytesView::npos;
}

DeviceRecordVisitor sample_visitor(const SampleSearch& search, const RuleSnapshot& rules,
                                   BytesView stream) {
  return [search, watch = std::make_shared<SampleBacklogWatch>(search.times.to),
          reader = std::make_shared<SampleReader>(rules, stream, SampleReader::Mode::history)](
             const storage::StreamRow& row, const storage::MessageView& message) {
    if (message.stamp.received_at < search.times.from) return true;
    if (message.stamp.received_at >= search.received_before) return false;
    if (row.sequence == 1) search.findings->has_first_record = true;
    const std::vector<TimedSample> samples = reader->read(row);
    if (samples.empty()) {
      search.findings->omits_quotes |= is_omitted_quote(message);
      return true;
    }
    search.take(samples);
    const auto has_receipt_time = [&](const TimedSample& each) {
      return !each.is_device_time && search.times.contains(each.at);
    };
    if (std::ranges::any_of(samples, has_receipt_time) &&
        mqtt::find_user_property(message.properties, mqtt::undated_property))
      search.findings->is_undated = true;
    watch->note(message.stamp.received_at, samples.front().at, samples.back().at);
    if (search.is_exhaustive || !watch->has_caught_up()) return true;
    return search.needs_later && search.needs_later(message.stamp.received_at);
  };
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<Result<bool>> search_stream(Control* control, SampleSearch search, RuleSnapshot rules,
                                      SampleSource source, Patience patience) {
  DeviceScan scan = source.scan;
  for (std::size_t late = 0;; ++late) {
    const Result<ScanProgress> progress =
        co_await scan_device(control, scan, sample_visitor(search, rules, scan.stream), patience);
    if (!progress) co_return progress.error();
    if (progress->may_be_trimmed) search.findings->is_expired = true;
    if (progress->has_passed_erased && late == 0) search.findings->has_passed_erased = true;
    if (progress->end != ScanProgress::End::stopped)
      co_return progress->end == ScanProgress::End::complete;
    if (!source.knows_late) search.findings->may_miss_late = true;
    if (late == source.late_scans.size()) co_return true;
    // The visitor has taken the record at which it has stopped the first scan.
    const std::uint64_t next = progress->next + (late == 0 ? 1 : 0);
    scan = source.late_scans[late];
    scan.first = std::max(scan.first, next);
    search.is_exhaustive = true;
  }
}

}  // namespace

Result<SampleSearch> parse_sample_search(const HttpRequest& request) {
  if (!mqtt::valid_utf8(request.path[2])) return Error{Errc::invalid, "a device id must be UTF-8"};
  const auto times = query_times(request.query);
  if (!times) return times.error();
  const auto is_exhaustive = flag_parameter(request.query, "exhaustive");
  if (!is_exhaustive) return is_exhaustive.error();
  return SampleSearch{request.path[2], text_parameter(request.query, "stream"), *times,
                      *is_exhaustive};
}

Bytes with_history_warnings(Bytes object, const std::vector<HistoryWarning>& warnings) {
  Bytes texts;
  for (const HistoryWarning& warning : warnings)
    texts.append(texts.empty() ? "\"" : ",\"").append(warning.text).append("\"");
  if (!texts.empty()) object.insert(1, R"("warnings":[)" + texts + "],");
  return object;
}

void SampleSearch::take_each(std::function<void(const TimedSample&)> take_one) {
  take = [range = times, take_one = std::move(take_one)](const std::vector<TimedSample>& samples) {
    for (const TimedSample& sample : samples) {
      if (range.contains(sample.at)) take_one(sample);
    }
  };
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<Result<bool>> search_samples(Control* control, SampleSearch search, Patience patience) {
  Question<Result<SampleSources>> question = [search](ShardCore& core) {
    return find_sample_sources(core, search);
  };
  const Result<SampleSources> sources = co_await ask<Result<SampleSources>>(
      control, control->shard_of(search.device), std::move(question));
  if (!sources) co_return sources.error();
  search.findings->has_rule = sources->has_rule;
  search.findings->has_stream = !sources->streams.empty();
  for (const SampleSource& source : sources->streams) {
    const Result<bool> is_complete =
        co_await search_stream(control, search, sources->rules, source, patience);
    if (!is_complete || !*is_complete) co_return is_complete;
  }
  co_return true;
}

}  // namespace naru::broker
