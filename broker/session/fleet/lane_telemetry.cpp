// broker/session/fleet/lane_telemetry.cpp
#include "broker/session/fleet/lane_telemetry.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include "broker/device/report.hpp"
#include "broker/rules/report_note.hpp"
#include "broker/session/fleet/state_merge.hpp"
#include "broker/session/leader/lane_streams.hpp"

namespace naru::broker {

namespace {

constexpr unsigned report_taken = 200, report_taken_in_part = 206, state_too_large = 413;

// A will states the time of its CONNECT, but follows all that its connection has reported. Its own
// arrival would be too late: the next connection's first values can be older.
void date_will(Report& will, const StateSection& reported) {
  const WallMillis newest = newest_time(reported.leaves(), UINT64_MAX);
  for (Report::Sample& each : will.samples) {
    each.note = {.time = each.note.time == 0 ? 0 : newest, .is_untimed = true};
  }
}

bool has_reported_since(const DeviceState& state, const hop::StreamAppend& will) {
  constexpr WallMillis recently = 60'000;  // Epochs can start again after a restore.
  const storage::MessageView& view = will.message.message->view();
  return view.sender == will.key && state.newest.epoch > view.stamp.epoch &&
         state.updated_at + recently > view.stamp.received_at;
}

}  // namespace

void LaneTelemetry::on(hop::StreamAppend& append) {
  using Verdict = LaneDeviceStates::Verdict;
  if (states_.refuse_if_disk_full(append)) return;
  if (context_.settings.fleet.devices_per_lane == 0) return context_.units.accept(append.reply);
  const ReportNote note = ReportNote::parse(append.note_text);
  const bool is_plain = !note.is_unmerged && !note.is_ahead && !note.is_untimed && !note.is_batch &&
                        !append.message.message->view().is_will();
  if (is_plain && !open_.contains(append.key) && states_.log_report(append, note.time)) return;
  const Verdict verdict = note.is_unmerged ? Verdict{} : merge(append, note);
  if (!note.is_unmerged && verdict.status == report_taken) return;

  flush();
  UnitDraft unit{context_.units};
  if (verdict.status != report_taken_in_part)
    states_.note_unmerged(append, note.is_ahead || note.is_batch ? 0 : note.time, unit);
  if (note.is_unmerged) return states_.acknowledge(append, unit);
  unit.submit(true);  // Before the dead letter, whose commit acknowledges the report.
  if (verdict.status == Verdict::no_room) return streams_.reject_key(std::move(append));
  streams_.to_dead_letters(std::move(append), StreamNote::wrong_type, verdict.text);
}

LaneTelemetry::OpenDocuments::iterator LaneTelemetry::open(BytesView device) {
  if (const auto found = open_.find(device); found != open_.end()) return found;
  if (open_.size() == open_max) flush();
  const auto added = open_.emplace(device, OpenDocument{states_.open(device)}).first;
  LaneDeviceStates::Draft& draft = added->second.draft;
  draft.device = added->first;
  added->second.bytes = draft.state.bytes();
  return added;
}

void LaneTelemetry::mark_unfit(const hop::StreamAppend& append, Report& report) {
  for (auto& [note, update, bytes] : report.samples) {
    if (note.is_ahead) states_.fitness().note_clock_ahead(append.key, update.reported);
    if (note.time == 0) StateFitness::distrust_if_resent(append, update.reported);
    for (StateLeaf& leaf : update.reported) leaf.is_unfit = leaf.is_unfit || note.is_untimed;
  }
}

LaneDeviceStates::Verdict LaneTelemetry::merge_samples(OpenDocument& document,
                                                       const hop::StreamAppend& append,
                                                       const Report& report) {
  DeviceState& state = document.draft.state;
  std::optional<DeviceWatch>& watch = document.draft.watch;
  if (!watch && states_.alerts().is_enabled())
    watch = states_.alerts().load(document.draft.lane, append.key);
  const WallMillis newest =
      watch ? newest_time(state.reported.leaves(), context_.wall + ReportNote::clock_tolerance) : 0;
  std::optional<LaneDeviceStates::Draft> before;  // Kept only if the result can be refused.
  if (state.version == 0 || document.bytes + report.bytes > state_bytes_max)
    before.emplace(document.draft);
  bool is_changed = false;
  std::optional<WallMillis> unobserved;
  for (std::size_t i = 0; i < report.samples.size(); ++i) {
    const Report::Sample& each = report.samples[i];
    if (const auto at = merge_message(state, each.update, append, each.note.time)) {
      is_changed = true;
      unobserved = at;
    }
    if (watch && unobserved && watch->counts_sample(report, i, *unobserved <= newest)) {
      states_.observe(document.draft, describe_sample(append, *unobserved));
      unobserved.reset();
    }
    document.bytes += each.bytes;
    if (document.bytes > state_bytes_max) document.bytes = state.bytes();
    if (document.bytes > state_bytes_max) break;
  }
  if (is_changed && before) {
    LaneDeviceStates::Verdict verdict = states_.check(document.draft, std::nullopt);
    if (verdict.status != report_taken) {
      state = std::move(before->state);
      watch = std::move(before->watch);
      return verdict;
    }
  }
  if (is_changed) ++document.changes;
  if (!is_changed)
    ++(report.has_values() ? context_.counters.late_reports : context_.counters.empty_reports);
  if (is_clock_reset(report.samples.front().note.time, state.reported)) {
    ++context_.counters.unmerged_reports;
    state.reported.note_unmerged(append.message.message->view().stamp.received_at, false);
  }
  return {};
}

LaneDeviceStates::Verdict LaneTelemetry::merge(const hop::StreamAppend& append,
                                               const ReportNote& note) {
  const storage::MessageView& message = append.message.message->view();
  Result<Report> report = Report::parse(message.payload, note);
  if (!report) return LaneDeviceStates::Verdict::of(report.error());
  const auto document = open(append.key);
  const LaneDeviceStates::Draft& draft = document->second.draft;
  if (message.is_will()) date_will(*report, draft.state.reported);
  mark_unfit(append, *report);

  LaneDeviceStates::Verdict verdict;
  if (message.is_will() && has_reported_since(draft.state, append)) {
    ++context_.counters.late_reports;
  } else {
    verdict = merge_samples(document->second, append, *report);
  }
  if (verdict.status == state_too_large) {
    report->fault = verdict.text;
    report->keep_known(draft.state.reported);
    if (report->has_values()) verdict = merge_samples(document->second, append, *report);
  }
  if (verdict.status != report_taken) return verdict;
  if (!report->fault.empty())
    return {report_taken_in_part, report->fault + "; the other fields were merged"};

  if (append.reply.number != 0) document->second.replies.push_back(append.reply);
  // A new document must count towards max_devices before the next one is checked.
  if (draft.state.version == 0 || draft.state.delta_json() != draft.old_delta ||
      states_.is_watched(append.key) || (draft.watch && !draft.watch->events.empty()))
    write(document);
  return {};
}

void LaneTelemetry::write(OpenDocuments::iterator document) {
  const auto taken = open_.extract(document);
  auto& [draft, bytes, changes, replies] = taken.mapped();
  UnitDraft unit{context_.units};
  if (changes != 0) {
    draft.state.version += changes - 1;  // The write counts the last one.
    states_.write_and_announce(draft, unit);
  } else if (!draft.is_unreadable) {
    states_.fitness().store(draft.lane, draft.device, draft.state.reported, unit);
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
