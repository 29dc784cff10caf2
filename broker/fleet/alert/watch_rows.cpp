// broker/fleet/alert/watch_rows.cpp
#include "broker/fleet/alert/watch_rows.hpp"

#include <utility>

#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// A message rewrites only the last row of the samples that wait.
constexpr std::size_t waiting_row_bytes = 1'024;
constexpr std::size_t device_waiting_rows_max = 256, lane_waiting_rows_max = 512;

template <class Row>
Row decode_watch_row(const Bytes* stored) {
  Row row;
  if (stored != nullptr && !storage::decode_row(*stored, row)) row = {};
  return row;
}

Bytes waiting_row_id(BytesView device, std::uint32_t number) {
  return Bytes{device}.append(1, '\0').append(std::to_string(number));
}

std::size_t late_sample_bytes(const LateSample& sample) {
  constexpr std::size_t sample_overhead = 8, value_overhead = 3;
  std::size_t bytes = sample_overhead;
  for (const StateLeaf& leaf : sample.values)
    bytes += leaf.path.size() + leaf.value.size() + value_overhead;
  return bytes;
}

template <class Row, class Visitor>
void each_with_open(const DeviceTable::Rows& rows, BytesView first, const Visitor& visit) {
  for (auto at = rows.lower_bound(first); at != rows.end(); ++at) {
    // After the row's version comes the number of open entries.
    if (at->second.size() < 2 || at->second[1] == 0) continue;
    Row row = decode_watch_row<Row>(&at->second);
    if (!visit(at->first, row.open)) return;
  }
}

// Returns the unseen ways, and those of the late trips that wait.
std::vector<WatchSpan> uncounted_ways(const DeviceTable& table, BytesView device,
                                      const TimelineRow& timeline) {
  std::vector<WatchSpan> ways = timeline.unseen;
  const auto row = decode_watch_row<GapsRow>(table.find({DeviceRowKind::gaps, device}));
  for (const Gap& gap : row.gaps) {
    for (const OpenTrip& trip : gap.trips.open) {
      const auto joined = std::ranges::find(gap.joined.open, trip.name, &OpenTrip::name);
      if (gap.is_filling &&
          (joined == gap.joined.open.end() || joined->started_at != trip.started_at))
        ways.push_back({trip.name, trip.started_at, gap.reached});
    }
  }
  return ways;
}

}  // namespace

template <class Row>
Row WatchRows::load(DeviceRowKind kind, BytesView id) const {
  return decode_watch_row<Row>(rows_.latest(lane_, {kind, id}));
}

template <class Row>
void WatchRows::put(DeviceRowKind kind, const Row& row, UnitDraft& unit) {
  if (row.empty() && rows_.latest(lane_, {kind, device_}) == nullptr) return;
  rows_.put(lane_, {kind, device_}, row.empty() ? Bytes{} : storage::encode_row(row), unit);
}

DeviceWatch WatchRows::load_watch() const {
  DeviceWatch watch{load<AlertState>(DeviceRowKind::alert_state, device_),
                    load<TripState>(DeviceRowKind::trip_state, device_)};
  if (watch.alerts.empty()) watch.alerts = {load<AlertRow>(DeviceRowKind::alerts, device_), {}};
  if (watch.trips.empty()) watch.trips = {load<TripRow>(DeviceRowKind::trips, device_), {}};
  return watch;
}

void WatchRows::store(const DeviceWatch& watch, UnitDraft& unit) {
  // An empty row deletes that of format 3, if the device still has one.
  if (watch.has_changed_alerts) {
    put(DeviceRowKind::alert_state, watch.alerts, unit);
    put(DeviceRowKind::alerts, AlertRow{}, unit);
  }
  if (watch.has_changed_trips) {
    put(DeviceRowKind::trip_state, watch.trips, unit);
    put(DeviceRowKind::trips, TripRow{}, unit);
  }
}

TimelineRow WatchRows::load_timeline() const {
  return load<TimelineRow>(DeviceRowKind::timeline, device_);
}

Backlog WatchRows::load_backlog() const {
  Backlog backlog;
  backlog.timeline = load_timeline();
  backlog.row = load<GapsRow>(DeviceRowKind::gaps, device_);
  return backlog;
}

void WatchRows::store(Backlog& backlog, UnitDraft& unit) {
  NARU_INVARIANT(backlog.opened.empty());  // No row has them.
  if (!backlog.waiting.empty()) append_waiting(backlog, unit);
  const bool has_undecided = std::ranges::any_of(
      backlog.row.gaps, [](const Gap& each) { return !each.undecided.empty(); });
  if (std::exchange(backlog.timeline.has_undecided, has_undecided) != has_undecided)
    backlog.has_changed_timeline = true;
  if (backlog.has_changed_timeline) put(DeviceRowKind::timeline, backlog.timeline, unit);
  if (backlog.has_changed_gaps) put(DeviceRowKind::gaps, backlog.row, unit);
}

bool WatchRows::is_full(const Backlog& backlog) const {
  if (backlog.waiting.empty()) return false;
  std::size_t bytes = 0;
  for (const LateSample& each : backlog.waiting) bytes += late_sample_bytes(each);
  const std::size_t added = bytes / waiting_row_bytes + 1;
  return backlog.timeline.waiting_rows + added > device_waiting_rows_max ||
         rows_.count(lane_, DeviceRowKind::late_samples) + added > lane_waiting_rows_max;
}

void WatchRows::append_waiting(Backlog& backlog, UnitDraft& unit) {
  std::uint32_t& count = backlog.timeline.waiting_rows;
  LateSamplesRow row;
  if (count != 0)
    row = load<LateSamplesRow>(DeviceRowKind::late_samples, waiting_row_id(device_, count));
  std::size_t bytes = count == 0 ? waiting_row_bytes : 0;
  for (const LateSample& each : row.samples) bytes += late_sample_bytes(each);
  for (auto each = backlog.waiting.begin(); each != backlog.waiting.end();) {
    if (bytes >= waiting_row_bytes) {
      row = {};
      bytes = 0;
      ++count;
      backlog.has_changed_timeline = true;
    }
    for (; each != backlog.waiting.end() && bytes < waiting_row_bytes; ++each)
      bytes += late_sample_bytes(row.samples.emplace_back(std::move(*each)));
    rows_.put(lane_, {DeviceRowKind::late_samples, waiting_row_id(device_, count)},
              storage::encode_row(row), unit);
  }
  NARU_INVARIANT(count <= device_waiting_rows_max);
  backlog.waiting.clear();
}

std::vector<LateSample> WatchRows::load_waiting(const Backlog& backlog) const {
  std::vector<LateSample> samples;
  for (std::uint32_t number = 1; number <= backlog.timeline.waiting_rows; ++number) {
    auto row = load<LateSamplesRow>(DeviceRowKind::late_samples, waiting_row_id(device_, number));
    std::ranges::move(row.samples, std::back_inserter(samples));
  }
  return samples;
}

std::vector<LateSample> WatchRows::take_waiting(Backlog& backlog, UnitDraft& unit) {
  std::vector<LateSample> samples = load_waiting(backlog);
  const std::uint32_t count = std::exchange(backlog.timeline.waiting_rows, 0);
  for (std::uint32_t number = 1; number <= count; ++number) {
    rows_.put(lane_, {DeviceRowKind::late_samples, waiting_row_id(device_, number)}, {}, unit);
    backlog.has_changed_timeline = true;
  }
  return samples;
}

TagHistory WatchRows::load_tag_history() const {
  return load<TagHistory>(DeviceRowKind::tag_history, device_);
}

void WatchRows::store(const TagHistory& history, UnitDraft& unit) {
  put(DeviceRowKind::tag_history, history, unit);
}

FixFilter latest_fixes(const DeviceRows& rows, const LaneState& lane, BytesView device) {
  return FixFilter::decode(rows.latest(lane, {DeviceRowKind::last_fix, device}),
                           rows.latest(lane, {DeviceRowKind::fix_doubt, device}));
}

void each_open_alerts(const DeviceTable& table, BytesView first, const OpenAlertsVisitor& visit) {
  each_with_open<AlertRow>(table.rows_of(DeviceRowKind::alerts), first, visit);
  each_with_open<AlertState>(table.rows_of(DeviceRowKind::alert_state), first, visit);
}

void each_open_trips(const DeviceTable& table, BytesView first, const OpenTripsVisitor& visit) {
  each_with_open<TripRow>(table.rows_of(DeviceRowKind::trips), first, visit);
  each_with_open<TripState>(table.rows_of(DeviceRowKind::trip_state), first, visit);
}

LeftOutSamples committed_left_out(const DeviceTable& table, BytesView device) {
  const auto timeline =
      decode_watch_row<TimelineRow>(table.find({DeviceRowKind::timeline, device}));
  LeftOutSamples left_out = timeline.left_out;
  for (const WatchSpan& way : uncounted_ways(table, device, timeline)) left_out.add_ends(way);
  for (std::uint32_t number = 1; number <= timeline.waiting_rows; ++number) {
    const auto row = decode_watch_row<LateSamplesRow>(
        table.find({DeviceRowKind::late_samples, waiting_row_id(device, number)}));
    for (const LateSample& each : row.samples) left_out.add(each.at);
  }
  return left_out;
}

bool is_counted_by_odometers(const DeviceTable& table, BytesView device, const AlertSet& set,
                             MeasurementTimes::Span times) {
  const auto trips = decode_watch_row<TripState>(table.find({DeviceRowKind::trip_state, device}));
  for (const CompiledDefinition& trip : set.trips()) {
    const auto has_reading = [&](const auto& each) {
      return each.name == trip.name && each.odometer;
    };
    if (trip.applies_to(device) && std::ranges::none_of(trips.open, has_reading) &&
        std::ranges::none_of(trips.parked, has_reading))
      return false;
  }
  const auto timeline =
      decode_watch_row<TimelineRow>(table.find({DeviceRowKind::timeline, device}));
  // A full list has dropped its oldest ways.
  if (timeline.unseen.size() >= gaps_max && times.from < timeline.unseen.front().from) return false;
  return std::ranges::none_of(uncounted_ways(table, device, timeline), [&](const WatchSpan& way) {
    return way.from <= times.to && way.to >= times.from;
  });
}

MeasurementTimes committed_erased_times(const DeviceTable& table, BytesView device) {
  return decode_watch_row<TimelineRow>(table.find({DeviceRowKind::timeline, device})).erased;
}

}  // namespace naru::broker
