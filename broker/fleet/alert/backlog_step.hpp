// broker/fleet/alert/backlog_step.hpp
//
// Trackers send their newest report first, and their buffer afterwards. BacklogStep keeps a Gap for
// each unusual pause between two samples, and collects the late samples that fall into one. When
// the upload pauses, gap_filling.hpp runs them in the order of their times. A gap only moves
// forward, so each sample counts once. A late sample that no gap takes is counted as left out.
//
// No stretch of time counts twice. Each watch, live or late, notes in its Coverage what it has
// counted, and settle() closes the other gaps of that time for that trip. What a watch could not
// count is reported as left out.
//
// Only a device that dates its samples has gaps. A sample without a time can end one.
//
// No IO. Lives for one call, and borrows all that it is given. A device has at most four gaps of
// 8 KiB, each for a week.
#pragma once

#include "broker/fleet/alert/backlog_rows.hpp"
#include "broker/fleet/alert/definition_step.hpp"
#include "broker/fleet/device/device_state.hpp"

namespace naru::broker {

// Loaded and stored with the DeviceWatch.
struct Backlog {
  TimelineRow timeline;
  GapsRow row;
  // Each is set when its row has to be written.
  bool has_changed_timeline = false, has_changed_gaps = false;
  std::vector<Gap> opened;          // By the last sample, until BacklogStep::keep_opened().
  std::vector<LateSample> waiting;  // Those that are not stored yet.
  UptimeMillis due = never_wakes;   // For BacklogStep::fill(). Only the leader's memory has it.
  bool is_short_wait = false;  // Set by a late sample; cleared by extend_wait(). Not stored either.
};

// Returns true if a sample that replaces these values needs no BacklogStep.
bool is_usual_sample(const TimelineRow& timeline, const ReplacedValues& replaced, WallMillis at);

// For a usual sample that the live watch has seen: returns true if it needs follow_gaps().
bool may_change_gaps(const TimelineRow& timeline, const DeviceWatch& live);

// Returns true if the gap spans one of these times, or holds a value that was measured then.
bool gap_overlaps(const Gap& gap, WallMillis from, WallMillis to);

// Call when Backlog::due has come, with all samples that wait. If they leave a part of their gap
// open, their upload may only be interrupted: it then postpones `due` once, and returns true.
bool extend_wait(Backlog& backlog, const std::vector<LateSample>& waiting, UptimeMillis now);

class BacklogStep {
 public:
  // It overwrites `reading`.
  BacklogStep(const WatchContext& context, StateReading& reading, DeviceWatch& live,
              Backlog& backlog)
      : context_(context), reading_(reading), live_(live), backlog_(backlog) {}

  // Call before the sample is merged. Sets SampleNote::taken_for to the definitions for which a gap
  // has taken it.
  void before_merge(const DeviceState& state, const StateLeaves& values,
                    const ReplacedValues& replaced, SampleNote& sample);
  // Call when the live watch has seen the last sample, and before the backlog is stored.
  void keep_opened();
  // Runs these samples and Backlog::waiting. Without any, it closes the gaps that were filling.
  // The events go to the live watch.
  void fill(std::vector<LateSample> stored);
  // Sets Backlog::due if it is not known, as on a new leader.
  void resume();

 private:
  // Returns the definitions of the gaps that contain the time.
  std::vector<std::uint64_t> take_late(const StateLeaves& values, WallMillis at);
  // For a sample that no gap has taken: returns true if it comes too late for the definition.
  bool is_missed(const CompiledDefinition& definition, const DeviceState& state,
                 const StateLeaves& values, WallMillis at);
  // Returns the start of the definition's gap that the sample ends, if there is one.
  std::optional<WallMillis> find_pause(const CompiledDefinition& definition,
                                       const DeviceState& state, const StateLeaves& values,
                                       WallMillis at) const;
  // For a late sample outside all gaps, with a field that newer ones have removed, such as an SOS.
  // Returns true if it raises the alert by itself. That is reported with its clear at `newest`.
  bool report_passed_alarm(const CompiledDefinition& alert, const DeviceState& state,
                           const StateLeaves& values, WallMillis at, WallMillis newest);
  Gap snapshot(const DeviceState& state, std::vector<std::uint64_t> definitions, WallMillis to);
  bool make_room(WallMillis newest);
  // `source` is the gap whose late run has the coverage, or null for the live watch.
  void settle(const Coverage& coverage, const Gap* source);
  void leave_out(WallMillis at);

  WatchContext context_;
  StateReading& reading_;
  DeviceWatch& live_;
  Backlog& backlog_;
};

}  // namespace naru::broker
