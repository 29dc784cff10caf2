// broker/fleet/alert/watch_rows.hpp
//
// WatchRows loads and stores the rows of one device's alerts, trips and backlog, in the form that
// the format version allows. A row that cannot be decoded counts as empty; the start has logged it.
//
// No IO. Lives for one call, on the lane's shard.
#pragma once

#include "broker/fleet/alert/backlog_step.hpp"
#include "broker/fleet/alert/tag_history.hpp"
#include "broker/session/leader/device_rows.hpp"

namespace naru::broker {

class WatchRows {
 public:
  WatchRows(DeviceRows& rows, LaneState& lane, BytesView device)
      : rows_(rows), lane_(lane), device_(device) {}

  DeviceWatch load_watch() const;
  // Each of these writes only the rows that are marked as changed.
  void store(const DeviceWatch& watch, UnitDraft& unit);
  void store(Backlog& backlog, UnitDraft& unit);

  TimelineRow load_timeline() const;
  Backlog load_backlog() const;
  // Returns true if Backlog::waiting would take the device or its lane beyond its share of memory.
  bool is_full(const Backlog& backlog) const;
  // Each returns the stored samples that wait. take_waiting() also deletes their rows.
  std::vector<LateSample> load_waiting(const Backlog& backlog) const;
  std::vector<LateSample> take_waiting(Backlog& backlog, UnitDraft& unit);

  TagHistory load_tag_history() const;
  void store(const TagHistory& history, UnitDraft& unit);

 private:
  template <class Row>
  Row load(DeviceRowKind kind, BytesView id) const;
  template <class Row>
  void put(DeviceRowKind kind, const Row& row, UnitDraft& unit);
  void append_waiting(Backlog& backlog, UnitDraft& unit);

  DeviceRows& rows_;
  LaneState& lane_;
  BytesView device_;
};

FixFilter latest_fixes(const DeviceRows& rows, const LaneState& lane, BytesView device);

// These read committed rows, of either form. Each calls visit(device, entries) for the devices from
// `first` on that have open ones, until that returns false. Each form is in the order of the ids.
using OpenAlertsVisitor = std::function<bool(const Bytes&, std::vector<OpenAlert>&)>;
using OpenTripsVisitor = std::function<bool(const Bytes&, std::vector<OpenTrip>&)>;
void each_open_alerts(const DeviceTable& table, BytesView first, const OpenAlertsVisitor& visit);
void each_open_trips(const DeviceTable& table, BytesView first, const OpenTripsVisitor& visit);
// Includes the samples that wait, and the ends of each unseen way and of each waiting late trip.
LeftOutSamples committed_left_out(const DeviceTable& table, BytesView device);
// Returns true if an odometer measures each trip of the device, and its trips have counted all ways
// of this time. A late sample then changes no distance.
bool is_counted_by_odometers(const DeviceTable& table, BytesView device, const AlertSet& set,
                             MeasurementTimes::Span times);
// The times of measurement that erasures have covered.
MeasurementTimes committed_erased_times(const DeviceTable& table, BytesView device);

}  // namespace naru::broker
