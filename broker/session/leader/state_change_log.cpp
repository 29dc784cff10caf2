// broker/session/leader/state_change_log.cpp
#include "broker/session/leader/state_change_log.hpp"

#include "broker/session/leader/device_rows.hpp"

namespace naru::broker {

void StateChangeLog::add(LaneState& lane, const storage::StateChange& change, UnitDraft& unit) {
  constexpr std::size_t log_over_states = 4;
  std::uint64_t& last = lanes_[lane.lane()].last;
  last = std::max(last, lane.devices().change_log().last) + 1;
  storage::StatesChanged record{last, units_.take_spare_changes()};
  change.append_to(record.changes);
  unit.add(lane, std::move(record));

  const DeviceTable::ChangeLog& log = lane.devices().change_log();
  Compaction& compaction = lanes_[lane.lane()].compaction;
  if (compaction.through == 0 &&
      log.bytes >
          std::max<std::size_t>(settings_.state_log_bytes, log_over_states * log.state_bytes))
    compaction.through = log.last;
  if (compaction.through != 0 && !compaction.is_ending) compact_step(lane, compaction, unit);
}

// The changes up to `through` were committed when the compaction began, so the table has marked
// their devices.
void StateChangeLog::compact_step(LaneState& lane, Compaction& compaction, UnitDraft& unit) const {
  const DeviceTable::Devices& devices = lane.devices().devices();
  storage::StatesCompacted record;
  std::size_t bytes = 0;
  auto next = devices.lower_bound(compaction.next_device);
  for (; next != devices.end() && bytes < settings_.state_log_bytes; ++next) {
    if (!next->second.has_changes) continue;
    const Bytes* const state =
        DeviceRows::latest(lane, next->second, {DeviceRowKind::state, next->first});
    if (state == nullptr) continue;
    record.states.push_back({next->first, *state});
    bytes += state->size();
  }
  compaction.is_ending = next == devices.end();
  if (compaction.is_ending) {
    record.through = compaction.through;
  } else {
    compaction.next_device = next->first;
  }
  unit.add(lane, std::move(record));
}

void StateChangeLog::void_changes(LaneState& lane, BytesView device, UnitDraft& unit) {
  if (lanes_[lane.lane()].last != 0 || lane.devices().change_log().last != 0)
    add(lane, {device}, unit);
}

bool StateChangeLog::cut(LaneState& lane, std::uint64_t through, UnitDraft& unit) {
  const std::uint64_t last = lane.devices().change_log().last;
  if (lanes_[lane.lane()].cut >= std::min(through, last)) return true;
  Compaction& compaction = lanes_[lane.lane()].compaction;
  if (compaction.through == 0) compaction.through = last;
  if (!compaction.is_ending) compact_step(lane, compaction, unit);
  return false;
}

// Every unit after a failed one fails too, so no later step can cut the log.
void StateChangeLog::settle(LaneId lane, const storage::StatesCompacted& record, bool has_failed) {
  if (has_failed || record.through != 0) lanes_[lane].compaction = {};
  if (!has_failed && record.through != 0) lanes_[lane].cut = record.through;
}

}  // namespace naru::broker
