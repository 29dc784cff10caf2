// broker/fleet/device/report.hpp
//
// Report is the output of a rule with `to $state`, parsed for merging: one sample, or a batch,
// each with its evidence.
// A member that a state cannot hold is left out, so that it does not cost the others.
//
// No IO. A value. Bounded by report_bytes_max.
#pragma once

#include "broker/fleet/device/device_state.hpp"
#include "broker/rules/report_head.hpp"
#include "broker/rules/stream_note.hpp"

namespace naru::broker {

inline constexpr std::size_t report_bytes_max = std::size_t{4} << 20;  // Of paths and values.
// Of a batch's samples times the values of the state. Each sample can cost a pass over the state,
// for its position or its alerts, and a batch is merged without a pause.
inline constexpr std::size_t sample_values_max = 2'000'000;

struct Report {
  struct Sample {
    StateUpdate update;
    std::size_t bytes = 0;  // Of the paths and values.

    WallMillis measured_at() const { return update.evidence.measured_at; }
  };
  std::vector<Sample> samples;  // Oldest first.
  std::size_t bytes = 0;
  Bytes fault;  // Why a member was left out; empty if none was.

  static Result<Report> parse(BytesView payload, const ReportHead& head);

  bool has_values() const;
  // Returns the time from the first sample to the last, or 0 if they have no times.
  std::uint64_t span_ms() const {
    const WallMillis first = samples.front().measured_at(), last = samples.back().measured_at();
    return first != 0 && last > first ? last - first : 0;
  }
  // Removes the oldest samples until merging them all into this state stays within
  // sample_values_max. Returns false if it has removed none.
  bool keep_affordable(const StateSection& reported);
  // For a state that is full: leaves out long values and new paths.
  void keep_known(const StateSection& reported);
};

// Returns the note of the dead letter for a report that a state has not taken whole.
StreamNote note_of_unmerged(BytesView payload, const ReportHead& head);

}  // namespace naru::broker
