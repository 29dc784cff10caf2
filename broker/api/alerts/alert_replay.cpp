// broker/api/alerts/alert_replay.cpp
#include "broker/api/alerts/alert_replay.hpp"

#include <algorithm>
#include <map>

#include <nlohmann/json.hpp>

#include "broker/api/streams/stream_reading.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/page_budget.hpp"
#include "broker/fleet/alert/alert_trial.hpp"
#include "broker/fleet/history/sample_reader.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// A unit of work is one sample, or one KiB of a record.
constexpr std::size_t replay_work_max = 200'000, replay_work_per_step = 1'000;
constexpr std::size_t replay_events_max = 1'000;
constexpr std::uint64_t replay_seconds = 10;

using TagRows = std::map<Bytes, Bytes, std::less<>>;  // By device.

TagRows copy_tag_rows(ShardCore& core, LaneId lane) {
  TagRows rows;
  if (!core.lanes().leads(lane)) return rows;
  const DeviceTable& table = core.lanes().lane(lane).devices();
  if (table.count(DeviceRowKind::tags) == 0) return rows;
  for (const auto& [id, device] : table.devices()) {
    if (const Bytes* const row = table.find({DeviceRowKind::tags, id})) rows.emplace(id, *row);
  }
  return rows;
}

// Replays one lane after another. Shard 0 and the reader thread use it in turns.
class LaneReplayer {
 public:
  explicit LaneReplayer(const AlertReplay& plan) : plan_(plan), reader_(plan.rules, plan.stream) {
    for (const AlertSet::Input& input : plan.alerts->inputs()) unknown_fields_.insert(input.label);
  }

  void begin_lane(LaneId lane, const LaneSpan& span, TagRows tags) {
    next_key_ = storage::stream_key(lane, plan_.stream, std::max(span.first, span.since));
    end_key_ = storage::stream_key(lane, plan_.stream, span.end);
    tags_ = std::move(tags);
    trial_ = std::make_unique<AlertTrial>(plan_.alerts, plan_.zones);
  }
  bool is_in_lane() const { return trial_ != nullptr; }

  // REQUIRES: is_in_lane().
  Result<void> step(const storage::KvStore& store, bool is_last) {
    const auto row = store.scan(storage::Family::stream, next_key_, end_key_);
    std::size_t scanned = 0;
    for (const std::size_t start = work_; row->valid(); row->next(), ++scanned) {
      if (std::max(scanned, work_ - start) >= replay_work_per_step) {
        next_key_ = row->key();
        is_truncated_ = is_last || work_ >= replay_work_max;
        if (is_truncated_) end_lane();  // Without finish(): unread records are no silence.
        return {};
      }
      if (!replay(row->value())) break;
    }
    trial_->finish(plan_.times.to);
    end_lane();
    return row->status();
  }
  bool is_spent() const { return work_ >= replay_work_max; }
  void truncate() { is_truncated_ = true; }

  Json result() const {
    Json events = Json::array();
    PageBudget budget;
    for (const auto& [at, json] : events_) {
      if (budget.is_spent()) break;
      budget.add_entry(json.size());
      if (auto event = parse_json(json)) events.push_back(std::move(*event));
    }
    return {{"stream", plan_.stream},
            {"records", records_},
            {"samples", samples_},
            {"raised", raised_},
            {"cleared", cleared_},
            {"truncated", is_truncated_},
            {"unknown_fields", unknown_fields_},
            {"events", std::move(events)}};
  }

 private:
  // Returns false if the lane has no further records in the time range.
  bool replay(BytesView stored) {
    constexpr WallMillis disorder_max = 60'000;  // Records of several nodes share a lane.
    storage::StreamRow row;
    if (!storage::decode_row(stored, row) || !row.message) return true;
    if (!plan_.device.empty() && row.key != plan_.device) return true;
    const storage::MessageRef message = storage::Message::decode(*row.message);
    if (!message) return true;
    const WallMillis received_at = message->view().stamp.received_at;
    if (!plan_.times.contains(received_at)) return received_at <= plan_.times.to + disorder_max;
    Report report;
    for (TimedSample& each : reader_.read(row)) {
      Report::Sample& sample = report.samples.emplace_back();
      sample.update.evidence = {
          each.at, each.is_device_time ? TimeSource::device_clock : TimeSource::unknown};
      for (const StateLeaf& leaf : each.values)
        sample.bytes += leaf.path.size() + leaf.value.size();
      sample.update.reported = std::move(each.values);
    }
    ++records_;
    samples_ += report.samples.size();
    work_ += std::max(report.samples.size(), 1 + stored.size() / 1024);
    if (report.samples.empty()) return true;
    const auto tags = tags_.find(row.key);
    trial_->add(row.key, report, received_at, tags != tags_.end() ? &tags->second : nullptr);
    return true;
  }

  void end_lane() {
    for (const AlertEvent& event : trial_->events()) {
      ++(event.kind == AlertEvent::Kind::raised ? raised_ : cleared_);
      events_.emplace(event.at, event.json);
      if (events_.size() > replay_events_max) events_.erase(std::prev(events_.end()));
    }
    for (const std::size_t input : trial_->found_inputs())
      unknown_fields_.erase(plan_.alerts->inputs()[input].label);
    trial_.reset();
  }

  AlertReplay plan_;
  SampleReader reader_;
  std::unique_ptr<AlertTrial> trial_;  // Null between lanes.
  Bytes next_key_, end_key_;
  TagRows tags_;
  std::multimap<WallMillis, Bytes> events_;
  std::set<Bytes> unknown_fields_;  // The alert reads them, and no sample has had them yet.
  std::size_t work_ = 0, records_ = 0, samples_ = 0, raised_ = 0, cleared_ = 0;
  bool is_truncated_ = false;
};

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<Result<Json>> replay_alert(Control* control, AlertReplay plan,
                                     std::function<bool()> abandoned) {
  const Patience patience{std::move(abandoned), replay_seconds};
  const StreamState state = co_await ask_own_state(control, plan.stream, plan.times.from);
  const auto replayer = std::make_shared<LaneReplayer>(plan);
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    const LaneSpan& span = state.spans[lane];
    if (std::max(span.first, span.since) >= span.end) continue;
    if (!plan.device.empty() && cluster::lane_of(plan.device) != lane) continue;
    if (replayer->is_spent() || patience.over()) {
      replayer->truncate();
      break;
    }
    Question<TagRows> copy = [lane](ShardCore& core) { return copy_tag_rows(core, lane); };
    const auto shard = static_cast<std::uint16_t>(lane % control->shards());
    TagRows tags = co_await ask<TagRows>(control, shard, std::move(copy));
    replayer->begin_lane(lane, span, std::move(tags));
    while (replayer->is_in_lane()) {
      std::function<Result<void>(const storage::KvStore&)> step =
          [replayer, is_last = patience.over()](const storage::KvStore& store) {
            return replayer->step(store, is_last);
          };
      const Result<void> stepped = co_await ask_store<Result<void>>(control, std::move(step));
      if (!stepped) co_return stepped.error();
    }
  }
  co_return Result<Json>(boost::system::in_place_value, replayer->result());
}

Json merge_replays(const std::vector<Json>& parts, const Query& /*query*/) {
  Json result = parts.front();
  auto& events = result.at("events").get_ref<Json::array_t&>();
  for (const Json& part : std::span{parts}.subspan(1)) {
    for (const char* const count : {"records", "samples", "raised", "cleared"}) {
      result[count] = result.at(count).get<std::uint64_t>() + part.at(count).get<std::uint64_t>();
    }
    if (part.at("truncated").get<bool>()) result.at("truncated") = true;
    const auto unknown = part.at("unknown_fields").get<std::set<Bytes>>();
    std::erase_if(result.at("unknown_fields").get_ref<Json::array_t&>(),
                  [&](const Json& field) { return !unknown.contains(field.get<Bytes>()); });
    events.insert(events.end(), part.at("events").begin(), part.at("events").end());
  }
  std::ranges::stable_sort(events, {},
                           [](const Json& each) { return each.at("at").get<WallMillis>(); });
  if (events.size() > replay_events_max) events.resize(replay_events_max);
  return result;
}

}  // namespace naru::broker
