// broker/api/erasure/late_records.cpp
#include "broker/api/erasure/late_records.hpp"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "broker/api/query/ask.hpp"
#include "broker/api/query/stream_start.hpp"
#include "broker/history/sample_reader.hpp"
#include "broker/http/json_text.hpp"
#include "broker/session/shard_core.hpp"
#include "storage/tables/stream_scan.hpp"

namespace naru::broker {
namespace {

// Turns a dead letter or a redriven copy into the record that it stands for. Returns its stream.
Bytes restore_record(storage::StreamRow& row, BytesView stored_in, const RuleSet& rules) {
  const auto note = static_cast<StreamNote>(row.note);
  Bytes stream{stored_in};
  if (!is_dead(note) && note != StreamNote::redriven) return stream;
  const BytesView writer = parse_note_text(row.note_text).rule;
  BytesView split = split_of(note, row.note_text);
  if (const std::optional<SinkNote> sink = parse_sink_note(writer)) {
    stream = sink->stream;
    split = sink->split;
  }
  for (const Rule& rule : rules) {
    if (rule.name != writer) continue;
    stream = rule.stream;
    split = rule.split;
  }
  row.note = static_cast<std::uint8_t>(split.empty() ? StreamNote::none : StreamNote::envelope);
  row.note_text = text_of(writer, SplitNote{split});
  return stream;
}

struct LateScan {
  storage::ErasureScope scope;
  storage::ErasedStream found;
  StreamStart start;
  RuleSnapshot rules;
  std::set<Bytes> event_streams;
  std::map<Bytes, SampleReader> readers{};  // By stream.
  std::uint64_t next = 0;                   // 0 before the first step.

  bool is_late(storage::StreamRow& row) {
    storage::MessageView message;
    if (row.key != scope.device || !row.message ||
        !storage::decode_message(*row.message, message) || message.stamp.received_at <= scope.to)
      return false;
    const Bytes stream = restore_record(row, found.name, *rules.rules);
    if (!event_streams.contains(stream)) {
      const SampleReader& samples =
          readers.try_emplace(stream, rules, stream, SampleReader::Mode::history).first->second;
      return std::ranges::any_of(samples.read(row),
                                 [&](const TimedSample& each) { return scope.contains(each.at); });
    }
    const Json event = parse_json(message.payload).value_or(Json{});
    const auto time = [&](const char* name, WallMillis fallback) {
      const auto member = event.find(name);
      return member != event.end() && member->is_number() ? member->get<WallMillis>() : fallback;
    };
    const WallMillis at = time("at", message.stamp.received_at);
    return time("started_at", at) <= scope.to && time("ended_at", at) >= scope.from;
  }

  Result<void> step(const storage::KvStore& store) {
    if (next == 0) next = start.find(store, found.name);
    const auto collect = [&](std::uint64_t offset, storage::StreamRow& row) {
      if (is_late(row)) found.offsets.push_back(offset);
    };
    const auto reached = storage::scan_stream_step(
        store, {cluster::lane_of(scope.device), found.name, next}, found.end, collect);
    if (!reached) return reached.error();
    next = *reached;
    return {};
  }
};

using LateScans = std::vector<std::shared_ptr<LateScan>>;

LateScans plan_late_scans(ShardCore& core, const storage::ErasureScope& scope) {
  const ShardSettings& settings = core.settings();
  LateScans scans;
  for (const auto& [name, stream] : core.lanes().lane(cluster::lane_of(scope.device)).streams()) {
    if (!stream.knows(scope.device)) continue;
    scans.push_back(std::make_shared<LateScan>(
        LateScan{scope,
                 {name, stream.end()},
                 {cluster::lane_of(scope.device), stream, scope.to},
                 settings.rules,
                 {settings.fleet.streams.alerts, settings.fleet.streams.trips}}));
  }
  return scans;
}

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<Result<LateRecords>> find_late_records(Control* control, storage::ErasureScope scope) {
  constexpr std::size_t late_records_max = 100'000;
  LateRecords late;
  if (scope.is_whole()) co_return late;
  Question<LateScans> plan = [scope](ShardCore& core) { return plan_late_scans(core, scope); };
  auto planning = ask<LateScans>(control, control->shard_of(scope.device), std::move(plan));
  const LateScans scans = co_await std::move(planning);
  std::size_t count = 0;
  for (const auto& scan : scans) {
    while (scan->next < scan->found.end) {
      auto reading = ask_store<Result<void>>(
          control, [scan](const storage::KvStore& store) { return scan->step(store); });
      const Result<void> read = co_await std::move(reading);
      if (!read) co_return read.error();
      if (count + scan->found.offsets.size() > late_records_max) {
        co_return Error{
            Errc::invalid,
            "more than 100,000 records of this range were received after it; erase shorter ranges"};
      }
    }
    count += scan->found.offsets.size();
    late.push_back(std::move(scan->found));
  }
  co_return late;
}

}  // namespace naru::broker
