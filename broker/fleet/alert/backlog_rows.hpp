// broker/fleet/alert/backlog_rows.hpp
//
// The rows that let late samples yield their trips and events. backlog_step.hpp says how.
//
// No IO. Values. Their fields are a stored format.
#pragma once

#include "broker/fleet/alert/device_watch.hpp"
#include "broker/fleet/alert/sample_rhythm.hpp"
#include "broker/fleet/device/fix_filter.hpp"

namespace naru::broker {

inline constexpr std::size_t gaps_max = 4;  // Of one device.

// The late samples that have given no trip or event, although they might have.
struct LeftOutSamples {
  std::uint64_t count = 0;
  WallMillis from = 0, to = 0;  // The earliest and the latest of their times.

  void add(WallMillis at) {
    from = count++ == 0 ? at : std::min(from, at);
    to = std::max(to, at);
  }
  void add_ends(const WatchSpan& span) {
    add(span.from);
    add(span.to);
  }
  template <class Archive>
  void fields(Archive& a) {
    a(count, from, to);
  }
};

// What each sample with a time of the device's clock needs to know. Small, and rarely written.
struct TimelineRow {
  std::uint64_t usual_ms = 0;      // The usual time between the device's samples; 0 at first.
  std::uint32_t waiting_rows = 0;  // The number of its LateSamplesRows.
  LeftOutSamples left_out;
  MeasurementTimes erased;  // See ../lane/erased_ranges.hpp.
  // The latest ways that no trip has counted. They are left out until late samples show them.
  std::vector<WatchSpan> unseen{};
  bool has_undecided = false;  // Set while a Gap has undecided alerts, which any sample can decide.

  bool empty() const {
    return usual_ms == 0 && waiting_rows == 0 && left_out.count == 0 && erased.empty() &&
           unseen.empty() && !has_undecided;
  }
  template <class Archive>
  void fields(Archive& a) {
    a(usual_ms, waiting_rows, left_out, erased, unseen, has_undecided);
  }
};

// The fix to which a live trip has measured its straight line across a gap. A standing vehicle's
// fixes do not count, so it need not be the first one after the gap.
struct GapCrossing {
  Bytes trip;
  GeoPosition fix;

  template <class Archive>
  void fields(Archive& a) {
    a(trip, fix);
  }
};

// A time without samples for some definitions, with their watch as it was at its start.
struct Gap {
  WallMillis reached = 0;  // The sample before the gap, and later the last one that has filled it.
  WallMillis to = 0;       // The sample after the gap.
  std::uint64_t step_ms = 0;  // A shorter pause is no gap.
  std::vector<std::uint64_t> definitions;
  bool is_filling = false;  // Set by its first late sample; cleared when nothing is left to report.

  // As at `reached`. The values are only those that the definitions read.
  StateSection values;
  FixFilter fixes;
  AlertState alerts;
  TripState trips;
  // The changes of alerts that no later change has reversed yet. One without JSON stands for a
  // visit whose end the live watch has reported.
  std::vector<AlertEvent> held;

  // As at `to`.
  StateLeaves last_sample;
  std::vector<Bytes> open_alerts;  // With those whose `for` was running, once they are raised.
  // The live trips that have counted the way to `to`, with what they had counted by then.
  TripState joined;

  // Since `to`.
  std::vector<GapCrossing> crossings{};
  std::vector<Bytes> undecided{};  // The alerts whose condition has been null all the time.
  // The alerts whose condition was null for this span, and has then started its `for`.
  std::vector<WatchSpan> resumed{};

  // The trips for which its samples would count a way that is counted elsewhere.
  std::vector<Bytes> sealed;

  bool contains(WallMillis at) const { return at > reached && at < to; }
  template <class Archive>
  void fields(Archive& a) {
    a(reached, to, step_ms, definitions, is_filling, values, fixes.last, fixes.doubt, alerts, trips,
      held, last_sample, open_alerts, joined, sealed, crossings, undecided, resumed);
  }
};

struct GapsRow {
  std::vector<Gap> gaps;

  bool empty() const { return gaps.empty(); }
  template <class Archive>
  void fields(Archive& a) {
    a(gaps);
  }
};

struct LateSample {
  WallMillis at = 0;
  StateLeaves values;  // A patch.

  template <class Archive>
  void fields(Archive& a) {
    a(at, values);
  }
};

// Some of the late samples that wait for the end of their upload.
struct LateSamplesRow {
  std::vector<LateSample> samples;

  template <class Archive>
  void fields(Archive& a) {
    a(samples);
  }
};

}  // namespace naru::broker
