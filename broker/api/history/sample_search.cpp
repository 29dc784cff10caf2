// broker/api/history/sample_search.cpp
#include "broker/api/history/sample_search.hpp"

#include <algorithm>
#include <set>

#include "broker/api/call/ask.hpp"
#include "broker/fleet/history/sample_backlog_watch.hpp"
#include "broker/mqtt/age_claim.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

struct SampleSources {
  RuleSnapshot rules;
  std::vector<DeviceScan> scans;
  bool has_rule = false;
};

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
  std::vector<DeviceScan> others;
  for (const BytesView stream : streams) {
    if (auto scan = plan_device_scan(core, search.device, stream, search.times.from))
      (feeds_state(rules, stream) ? sources.scans : others).push_back(std::move(*scan));
  }
  if (std::ranges::none_of(sources.scans, &DeviceScan::has_records))
    sources.scans.insert(sources.scans.end(), others.begin(), others.end());
  return sources;
}

// For a record without samples. A shadow's whole `documents` has none if it wrote no value.
bool is_omitted_quote(const storage::MessageView& message) {
  return quotes_state(message.topic) &&
         message.payload.find(R"("current":{"state":)") == BytesView::npos;
}

DeviceRecordVisitor sample_visitor(const SampleSearch& search, const RuleSnapshot& rules,
                                   BytesView stream) {
  return
      [search, name = Bytes{stream}, watch = std::make_shared<SampleBacklogWatch>(search.times.to),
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
        search.take(name, message.stamp.received_at, samples);
        const auto has_receipt_time = [&](const TimedSample& each) {
          return !each.is_device_time && search.times.contains(each.at);
        };
        if (std::ranges::any_of(samples, has_receipt_time) &&
            mqtt::find_user_property(message.properties, mqtt::undated_property))
          search.findings->is_undated = true;
        watch->note(message.stamp.received_at, samples.front().at, samples.back().at);
        return search.is_exhaustive || !watch->has_caught_up();
      };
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
  take = [range = times, take_one = std::move(take_one)](BytesView, WallMillis,
                                                         const std::vector<TimedSample>& samples) {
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
  auto asking =
      ask<Result<SampleSources>>(control, control->shard_of(search.device), std::move(question));
  const Result<SampleSources> sources = co_await std::move(asking);
  if (!sources) co_return sources.error();
  search.findings->has_rule = sources->has_rule;
  search.findings->has_stream = !sources->scans.empty();
  for (const DeviceScan& scan : sources->scans) {
    auto scanning =
        scan_device(control, scan, sample_visitor(search, sources->rules, scan.stream), patience);
    const Result<ScanProgress> progress = co_await std::move(scanning);
    if (!progress) co_return progress.error();
    if (progress->may_be_trimmed) search.findings->is_expired = true;
    if (progress->has_passed_erased) search.findings->has_passed_erased = true;
    if (progress->end == ScanProgress::End::timed_out) co_return false;
  }
  co_return true;
}

}  // namespace naru::broker
