// broker/device/report.hpp
//
// Report is the output of a rule with `to $state`, parsed for merging: one sample, or a batch.
// A member that a state cannot hold is left out, so that it does not cost the others.
//
// No IO. A value. Bounded by report_bytes_max.
#pragma once

#include "broker/device/device_state.hpp"
#include "broker/rules/report_note.hpp"

namespace naru::broker {

inline constexpr std::size_t report_bytes_max = std::size_t{4} << 20;  // Of paths and values.

struct Report {
  struct Sample {
    ReportNote note;
    StateUpdate update;
    std::size_t bytes = 0;  // Of the paths and values.
  };
  std::vector<Sample> samples;  // Oldest first.
  std::size_t bytes = 0;
  Bytes fault;  // Why a member was left out; empty if none was.

  static Result<Report> parse(BytesView payload, const ReportNote& note);

  bool has_values() const;
  // For a state that is full: leaves out long values and new paths.
  void keep_known(const StateSection& reported);
};

}  // namespace naru::broker
