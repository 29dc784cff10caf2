// broker/session/fleet/lane_telemetry.cpp
#include "broker/session/fleet/lane_telemetry.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include "broker/json/device_json.hpp"
#include "broker/rules/report_note.hpp"
#include "broker/session/fleet/state_merge.hpp"
#include "broker/session/leader/lane_streams.hpp"

namespace naru::broker {

namespace {

constexpr unsigned report_taken = 200;

Result<StateUpdate> parse_telemetry(BytesView payload) {
  const std::array<JsonPath, 1> whole;
  std::array<JsonSpan, 1> found;
  Result<Bytes> repaired;
  if (!scan_device_json(payload, whole, found, repaired)) return repaired.error();
  if (found[0].kind != JsonSpan::Kind::object) {
    return Error{Errc::invalid, "the payload is not a JSON object"};
  }
  std::vector<Bytes> empty_objects;
  auto leaves = flatten_patch(found[0], false, &empty_objects);
  if (!leaves) return leaves.error();
  return StateUpdate{std::move(*leaves), {}, {}, std::move(empty_objects)};
}

}  // namespace

void LaneTelemetry::on(hop::StreamAppend& append) {
  using Verdict = LaneDeviceStates::Verdict;
  if (states_.refuse_if_disk_full(append)) return;
  if (context_.settings.fleet.devices_per_lane == 0) return context_.units.accept(append.reply);
  const ReportNote note = ReportNote::parse(append.note_text);
  if (!note.is_unmerged && !note.is_ahead && !open_.contains(append.key) &&
      states_.log_report(append, note.time))
    return;
  const Verdict verdict = note.is_unmerged ? Verdict{} : merge(append, note);
  if (!note.is_unmerged && verdict.status == report_taken) return;
  flush();
  UnitDraft unit{context_.units};
  states_.note_unmerged(append, note.is_ahead ? 0 : note.time, unit);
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

LaneDeviceStates::Verdict LaneTelemetry::merge(const hop::StreamAppend& append,
                                               const ReportNote& note) {
  auto update = parse_telemetry(append.message.message->view().payload);
  if (!update) return LaneDeviceStates::Verdict::of(update.error());
  if (note.is_ahead) states_.fitness().note_clock_ahead(append.key, update->reported);
  if (note.time == 0) StateFitness::distrust_if_resent(append, update->reported);

  const auto document = open(append.key);
  auto& [draft, bytes, changes, replies] = document->second;
  for (const StateLeaf& leaf : update->reported) bytes += leaf.path.size() + leaf.value.size();
  const bool is_new = draft.state.version == 0;
  std::optional<DeviceState> before;  // Kept only if the result can be refused.
  if (is_new || bytes > state_bytes_max) before = draft.state;
  const bool is_changed = merge_message(draft.state, *update, append, note.time);
  if (is_changed && before) {
    LaneDeviceStates::Verdict verdict = states_.check(draft, std::nullopt);
    if (verdict.status != report_taken) {
      draft.state = std::move(*before);
      return verdict;
    }
    bytes = draft.state.bytes();
  }
  if (is_changed) ++changes;
  if (is_clock_reset(note.time, draft.state.reported)) {
    ++context_.counters.unmerged_reports;
    draft.state.reported.note_unmerged(append.message.message->view().stamp.received_at, false);
  }
  if (append.reply.number != 0) replies.push_back(append.reply);
  // A new document must count towards max_devices before the next one is checked.
  if (is_new || draft.state.delta_json() != draft.old_delta || states_.is_watched(append.key))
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
