// broker/fleet/lane/lane_telemetry.cpp
#include "broker/fleet/lane/lane_telemetry.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include "broker/fleet/device/late_uploads.hpp"
#include "broker/fleet/device/report.hpp"
#include "broker/fleet/lane/state_merge.hpp"
#include "broker/session/leader/lane_streams.hpp"
#include "storage/base/features_6.hpp"
#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

namespace {

// A will states the time of its CONNECT, but follows all that its connection has reported. Its own
// arrival would be too late: the next connection's first values can be older.
void date_will(Report& will, const StateSection& reported) {
  const WallMillis newest = newest_time(reported.leaves(), UINT64_MAX);
  for (Report::Sample& each : will.samples) {
    each.update.evidence = {each.measured_at() == 0 ? 0 : newest, TimeSource::unknown};
  }
}

bool has_reported_since(const DeviceState& state, const hop::StreamAppend& will) {
  constexpr WallMillis recently = 60'000;  // Epochs can start again after a restore.
  const storage::MessageView& view = will.message.message->view();
  return view.sender == will.key && state.newest.epoch > view.stamp.epoch &&
         state.updated_at + recently > view.stamp.received_at;
}

// Returns the time up to which a report that was not merged may have replaced values, or 0 for all.
WallMillis end_of_loss(const ReportHead& head) {
  const bool has_one_time =
      head.kind != ReportHead::Kind::batch && head.evidence.source == TimeSource::device_clock;
  return has_one_time ? head.evidence.measured_at : 0;
}

// Returns true if the report has values that would lose to stored ones only because of its clock.
bool is_hidden_by_clock_reset(const Report& report, const StateSection& reported) {
  const Report::Sample& newest = report.samples.back();
  return is_clock_reset(newest.measured_at(), reported) &&
         std::ranges::any_of(newest.update.reported, [&](const StateLeaf& value) {
           const StateLeaf* const stored = reported.find(value.path);
           return stored != nullptr && stored->at >= year_2010;
         });
}

// REQUIRES: the device has a state, so that max_devices bounds the rows.
void note_late_upload(LaneContext& context, DeviceRows& rows, const hop::StreamAppend& report,
                      WallMillis measured_at, UnitDraft& unit) {
  const WallMillis received_at = report.message.message->view().stamp.received_at;
  if (!LateUploads::is_late(measured_at, received_at) ||
      !context.settings.cluster.supports(feature::late_uploads))
    return;
  LaneState& lane = context.led(report.lane);
  const DeviceRowName name{DeviceRowKind::late_uploads, report.key};
  if (name.device() != report.key) return;  // A key with a zero byte can have no such row.
  LateUploads uploads = LateUploads::decode(rows.latest(lane, name));
  if (uploads.note(measured_at, received_at))
    rows.put(lane, name, storage::encode_row(uploads), unit);
}

}  // namespace

bool LaneTelemetry::try_log(const hop::StreamAppend& report, const ReportHead& head,
                            UnitDraft& unit) {
  const bool is_logged = context_.settings.fleet.devices_per_lane != 0 &&
                         head.kind == ReportHead::Kind::sample && !open_.contains(report.key) &&
                         !report.message.message->view().is_will() &&
                         states_.log_report(report, head.evidence, unit);
  if (is_logged)
    note_late_upload(context_, states_.rows(), report, head.evidence.measured_at, unit);
  return is_logged;
}

void LaneTelemetry::on_unusual(hop::StreamAppend& append, const ReportHead& head) {
  if (context_.settings.fleet.devices_per_lane == 0) return context_.units.accept(append.reply);
  const bool is_lost = head.kind == ReportHead::Kind::lost;
  const auto [merged, reason] = is_lost ? MergeResult{Merged::refused} : merge(append, head);
  if (merged == Merged::whole) return;

  flush();
  UnitDraft unit{context_.units};
  if (merged != Merged::in_part) states_.note_unmerged(append, end_of_loss(head), unit);
  if (is_lost) return states_.acknowledge(append, unit);
  unit.submit(true);  // Before the dead letter, whose commit acknowledges the report.
  if (merged == Merged::no_room) return streams_.reject_key(std::move(append));
  const StreamNote note = note_of_unmerged(append.message.message->view().payload, head);
  streams_.to_dead_letters(std::move(append), note, reason);
}

LaneTelemetry::OpenDocuments::iterator LaneTelemetry::open(BytesView device) {
  if (const auto found = open_.find(device); found != open_.end()) return found;
  if (open_.size() == open_max) flush();
  const auto added = open_.emplace(device, OpenDocument{states_.open(device)}).first;
  NARU_INVARIANT(open_.size() <= open_max);
  LaneDeviceStates::Draft& draft = added->second.draft;
  draft.device = added->first;
  added->second.bytes = draft.state.bytes();
  return added;
}

void LaneTelemetry::make_way(LaneDeviceStates::Draft& draft, const hop::StreamAppend& append,
                             const Report& report) {
  DeviceState& state = draft.state;
  const storage::MessageView& message = append.message.message->view();
  // A failover can reorder the messages of one connection.
  const bool is_overtaken = message.sender == append.key &&
                            message.stamp.epoch == state.newest.epoch &&
                            message.stamp.publish < state.newest.publish;
  if (is_overtaken) return;
  const auto time = clocks_.make_way(append.key, report, message.stamp.received_at, state.reported);
  if (!time || !state.fixes.last || state.fixes.last->at <= *time) return;
  state.fixes = {};
  draft.has_forgotten_fix = true;
}

std::optional<LaneDeviceStates::Verdict> LaneTelemetry::merge_samples(
    OpenDocument& document, const hop::StreamAppend& append, const Report& report) {
  DeviceState& state = document.draft.state;
  std::optional<WatchDraft>& watch = document.draft.watch;
  if (!watch && states_.alerts().is_enabled())
    watch = states_.alerts().load(document.draft.lane, append.key);
  std::optional<LaneDeviceStates::Draft> before;  // Kept only if the result can be refused.
  if (state.version == 0 || document.bytes + report.bytes > state_bytes_max)
    before.emplace(document.draft);
  make_way(document.draft, append, report);
  const WallMillis newest =
      watch ? newest_time(state.reported.leaves(), context_.wall + clock_tolerance) : 0;
  const GuardRuns& runs = states_.runs();
  bool is_changed = false;
  std::optional<SampleNote> unobserved;
  for (std::size_t i = 0; i < report.samples.size(); ++i) {
    const Report::Sample& each = report.samples[i];
    const auto [at, order] = place_message(state, append, each.measured_at());
    SampleNote note = describe_sample(append, at, each.update.evidence);
    note.batch_ms = report.span_ms();
    if (watch)
      states_.alerts().prepare(document.draft.lane, append.key, state, each.update.reported, note,
                               *watch);
    if (runs.merge(document.draft.lane, append.key, state, each.update, at, order)) {
      is_changed = true;
      unobserved = note;
    }
    if (watch && unobserved &&
        watch->watch.counts_sample(report, i, unobserved->stamp.at <= newest)) {
      states_.observe(document.draft, *unobserved);
      unobserved.reset();
    }
    document.bytes += each.bytes;
    if (document.bytes > state_bytes_max) document.bytes = state.bytes();
    if (document.bytes > state_bytes_max) break;
  }
  if (is_changed && before) {
    LaneDeviceStates::Verdict verdict = states_.check(document.draft, std::nullopt);
    if (!verdict.is_ok()) {
      state = std::move(before->state);
      watch = std::move(before->watch);
      return verdict;
    }
  }
  if (is_changed) ++document.changes;
  if (!is_changed && report.has_values() && !append.message.message->view().is_will())
    states_.observe(document.draft, {{context_.wall}, SampleNote::Kind::ignored});
  if (!is_changed)
    ++(report.has_values() ? context_.counters.late_reports : context_.counters.empty_reports);
  if (is_clock_reset(report.samples.front().measured_at(), state.reported)) {
    ++context_.counters.unmerged_reports;
    state.reported.note_unmerged(append.message.message->view().stamp.received_at, false);
    runs.observe(document.draft.lane, append.key, state);
  }
  return std::nullopt;
}

LaneTelemetry::MergeResult LaneTelemetry::merge(const hop::StreamAppend& append,
                                                const ReportHead& head) {
  using Verdict = LaneDeviceStates::Verdict;
  const storage::MessageView& message = append.message.message->view();
  Result<Report> report = Report::parse(message.payload, head);
  if (!report) return {Merged::refused, report.error().text};
  const auto document = open(append.key);
  LaneDeviceStates::Draft& draft = document->second.draft;
  if (message.is_will()) date_will(*report, draft.state.reported);
  for (const Report::Sample& each : report->samples)
    states_.fitness().note_clock(append.key, each.update.evidence);
  if (is_hidden_by_clock_reset(*report, draft.state.reported))
    return {Merged::refused, "the report's time fell back to before 2010; set the device's clock"};
  if (const WallMillis oldest = report->samples.front().measured_at();
      draft.state.version != 0 && !message.is_will() &&
      LateUploads::is_late(oldest, message.stamp.received_at)) {
    UnitDraft unit{context_.units};
    note_late_upload(context_, states_.rows(), append, oldest, unit);
    unit.submit(false);
  }
  const bool is_cut = report->keep_affordable(draft.state.reported);
  if (is_cut) {
    ++context_.counters.unmerged_reports;
    const WallMillis first = report->samples.front().measured_at();
    draft.state.reported.note_unmerged(first != 0 ? first : message.stamp.received_at, first != 0);
    states_.runs().observe(draft.lane, append.key, draft.state);
  }

  std::optional<Verdict> refusal;
  if (message.is_will() && has_reported_since(draft.state, append)) {
    ++context_.counters.late_reports;
  } else {
    refusal = merge_samples(document->second, append, *report);
  }
  if (refusal && refusal->status == Verdict::too_large) {
    report->fault = refusal->text;
    report->keep_known(draft.state.reported);
    if (report->has_values()) refusal = merge_samples(document->second, append, *report);
  }
  if (refusal)
    return {refusal->status == Verdict::no_room ? Merged::no_room : Merged::refused, refusal->text};
  if (!report->fault.empty())
    return {Merged::in_part, report->fault + (is_cut ? "" : "; the other fields were merged")};

  if (append.reply.number != 0) document->second.replies.push_back(append.reply);
  // A new document must count towards max_devices before the next one is checked.
  if (draft.state.version == 0 || draft.state.delta_json() != draft.old_delta ||
      states_.is_watched(append.key) || (draft.watch && !draft.watch->watch.events.empty()))
    write(document);
  return {};
}

void LaneTelemetry::write(OpenDocuments::iterator document) {
  const auto taken = open_.extract(document);
  auto& [draft, bytes, changes, replies] = taken.mapped();
  NARU_INVARIANT(draft.state.bytes() <= bytes);  // merge_samples() relies on this bound.
  UnitDraft unit{context_.units};
  if (changes != 0) {
    draft.state.version += changes - 1;  // The write counts the last one.
    states_.write_and_announce(draft, unit);
  } else if (!draft.is_unreadable) {
    states_.write_fitness(draft, unit);
    if (draft.state.version != 0) states_.write_watch(draft, unit);
  }
  for (const ReplyTo& reply : replies) unit.reply(reply);
  if (unit.empty()) return unit.join(nullptr);
  unit.submit(!replies.empty());
}

void LaneTelemetry::flush() {
  while (!open_.empty()) write(open_.begin());
}

const LaneDeviceStates::Draft* LaneTelemetry::unwritten(BytesView device) const {
  const auto found = open_.find(device);
  return found == open_.end() ? nullptr : &found->second.draft;
}

}  // namespace naru::broker
