// test/sim/fleet/trip_check.cpp
//
// A trip and two alerts watch the cars. The checker compares the streams `trips` and `alerts` with
// the plain promises of trips.md and alerts.md: an alert's events alternate, a car's trips do not
// overlap, and a drive that was reported live has exactly one trip, with the odometer's length.
#include <nlohmann/json.hpp>

#include "broker/fleet/alert/alert_set.hpp"
#include "test/sim/fleet/fault_times.hpp"
#include "test/sim/fleet/parts.hpp"
#include "test/sim/fleet/stream_reading.hpp"

namespace naru::test {
namespace {

constexpr WallMillis event_retention = 30 * day_ms;
constexpr WallMillis live_delay_max = 900;  // Of a report's answer. A car stops for longer.

struct RecordedTrip {
  WallMillis started_at = 0, ended_at = 0;
  std::uint64_t metres = 0;
  Bytes text;
};

class TripCheck final : public Part {
 public:
  explicit TripCheck(World& world) : world_(world), rng_(world.rng_for("trips")) {
    stop_time_ = rng_.chance(0.5) ? 5 * minute_ms : 0;
    const std::vector<broker::AlertDefinition> alerts{
        {.name = "fast", .when = "speed > 60", .for_ms = 30'000},
        {.name = "quiet", .silent_ms = (1 + rng_.below(12)) * hour_ms}};
    const std::vector<broker::TripDefinition> trips{{.name = "drive",
                                                     .begin = "speed > 5",
                                                     .end = "speed < 1",
                                                     .for_ms = stop_time_,
                                                     .silent_ms = 15 * minute_ms,
                                                     .odometer = "odometer"}};
    for (Server* const server : world.servers()) {
      server->options.settings.fleet.alerts = broker::AlertSet::compile(alerts, trips).value();
      server->options.settings.fleet.streams = {"alerts", "trips", true};
      // Otherwise skipped time would be a stall, in which the timers of alerts stand still.
      server->options.settings.idle_sweep = Millis{event_retention};
      for (const char* const name : {"alerts", "trips"})
        server->streams.push_back({name, Millis{event_retention}, 0, 100'000, true, false, {}});
    }
    read_at_ = world.wall() + rng_.below(event_retention / 2);
  }

  void step() override {
    faults_.step(world_);
    if (world_.wall() >= read_at_) read();
  }

  // The nodes' timers do not end a skip, so this one does at the end of a stop.
  WallMillis next_event() const override {
    WallMillis next = read_at_;
    for (const auto& car : world_.cars()) {
      if (stop_time_ == 0 || car->drives().empty()) continue;
      const WallMillis stopped_at = car->drives().back().end + stop_time_ + 2 * live_delay_max;
      if (stopped_at > world_.wall()) next = std::min(next, stopped_at);
    }
    return next;
  }

  void check() override {
    read_at_ = no_event;
    if (!world_.run_for(Millis{2 * hour_ms})) return;
    // Skipped time is no time for an election, so one can still follow the last fault.
    for (int attempt = 0; attempt < 3; ++attempt) {
      const std::size_t expected = complete_reads_ + 2;
      read();
      read_at_ = no_event;
      const auto is_read = [&] { return complete_reads_ >= expected; };
      if (!world_.run_until(is_read, Millis{minute_ms}) || is_read()) return;
    }
    world_.fail("alerts and trips cannot be read after the faults have ended");
  }

 private:
  void read() {
    read_at_ = world_.wall() + rng_.below(event_retention / 2);
    read_stream(world_, "alerts", [this](const StreamReading& reading) {
      if (!reading.is_complete) return;
      ++complete_reads_;
      for (const auto& car : world_.cars()) check_events(*car, reading);
    });
    read_stream(world_, "trips", [this](const StreamReading& reading) {
      if (!reading.is_complete) return;
      ++complete_reads_;
      if (world_.has("wrong-clock")) return;  // Trips then have other times than their drives.
      for (const auto& car : world_.cars()) check_trips(*car, reading);
    });
  }

  // Late events come in pairs between the others; see alerts.md, "Late samples". An
  // erasure leaves a hole in the sequence, after which either event can follow.
  void check_events(const Car& car, const StreamReading& reading) {
    std::map<Bytes, Bytes> last_events;  // By alert.
    std::uint64_t sequence = 0;
    for (const ReadRecord& record : reading.records) {
      if (record.key != car.id) continue;
      if (std::exchange(sequence, record.sequence) + 1 != record.sequence) last_events.clear();
      const auto event = nlohmann::json::parse(record.payload);
      if (event.value("late", false)) continue;
      const Bytes kind = event.at("event");
      if (std::exchange(last_events[event.at("alert").get<Bytes>()], kind) == kind)
        world_.fail("an alert's event repeats the previous one: " + record.payload);
    }
  }

  void check_trips(const Car& car, const StreamReading& reading) {
    std::vector<RecordedTrip> trips;
    for (const ReadRecord& record : reading.records) {
      if (record.key != car.id) continue;
      const auto trip = nlohmann::json::parse(record.payload);
      trips.push_back(
          {trip.at("started_at"), trip.at("ended_at"), trip.at("distance_m"), record.payload});
    }
    std::ranges::sort(trips, {}, [](const RecordedTrip& each) {
      return std::pair{each.started_at, each.ended_at};
    });
    for (std::size_t next = 1; next < trips.size(); ++next) {
      if (trips[next].started_at < trips[next - 1].ended_at)
        world_.fail("two trips overlap: " + trips[next - 1].text + ' ' + trips[next].text);
    }
    const std::vector<Drive>& drives = car.drives();
    for (std::size_t& first = checked_drives_[car.id]; first < drives.size();) {
      std::size_t last = first;
      while (last + 1 < drives.size() &&
             drives[last + 1].begin < drives[last].end + stop_time_ + live_delay_max)
        ++last;
      const WallMillis begin = drives[first].begin, end = drives[last].end;
      if (end + hour_ms > reading.asked_at) return;
      first = last + 1;
      if (begin + event_retention > world_.wall() && is_reported_live(car, begin, end))
        check_drive(car, begin, end, trips);
    }
  }

  // The report before the drive must be live too, since the trip starts where the car stood.
  bool is_reported_live(const Car& car, WallMillis begin, WallMillis end) const {
    const std::vector<Report>& reports = car.reports();
    auto report = std::ranges::lower_bound(reports, begin, {}, &Report::measured_at);
    if (report == reports.begin()) return false;
    const WallMillis from = (--report)->measured_at, to = end + stop_time_ + minute_ms;
    for (; report != reports.end() && report->measured_at <= to; ++report) {
      const Report got =
          world_.events.at_broker(car, static_cast<std::size_t>(report - reports.begin()));
      if (got.answer != Report::Answer::acknowledged || report->attempts != 1 ||
          got.attempts != 1 || got.answered_at > got.measured_at + live_delay_max)
        return false;
    }
    const auto is_erased = [&](const DataEvents::Erasure& each) {
      return each.car == &car && each.from <= to && std::min(each.to, each.ended_at) >= from;
    };
    const auto is_rolled_back = [&](const DataEvents::Restore& each) {
      return each.backup_at <= to + day_ms && each.restored_at >= from;
    };
    // Car::retire() ends a drive without a report.
    return std::prev(report)->measured_at >= end && !faults_.overlaps(begin, to) &&
           std::ranges::none_of(world_.events.erasures, is_erased) &&
           std::ranges::none_of(world_.events.restores, is_rolled_back);
  }

  // Without the reports' own time, a trip has the times at which the reports arrived.
  void check_drive(const Car& car, WallMillis begin, WallMillis end,
                   const std::vector<RecordedTrip>& trips) {
    world_.count("live drives checked");
    const std::uint64_t metres = car.odometer_at(end) - car.odometer_at(begin);
    const WallMillis delay_max = world_.uses_report_time() ? 0 : live_delay_max;
    // While the world is busy, a car notices its stop only in the next step.
    const WallMillis stopped_at =
        std::ranges::lower_bound(car.reports(), end, {}, &Report::measured_at)->measured_at;
    std::size_t right = 0, wrong = 0;
    Bytes found;
    for (const RecordedTrip& trip : trips) {
      if (trip.ended_at <= begin || trip.started_at >= end) continue;
      const bool is_right = trip.started_at - begin <= delay_max &&
                            trip.ended_at - stopped_at <= delay_max && trip.metres == metres;
      ++(is_right ? right : wrong);
      found += ' ' + trip.text;
    }
    if (right == 1 && wrong == 0) return;
    world_.fail(car.id + " drove " + std::to_string(metres) + " m from " + world_.time_text(begin) +
                " to " + world_.time_text(end) + ", and has these trips:" + found);
  }

  World& world_;
  Rng rng_;
  FaultTimes faults_;
  WallMillis stop_time_ = 0;  // The trip's `for`.
  WallMillis read_at_ = no_event;
  std::map<Bytes, std::size_t> checked_drives_;  // By car.
  std::size_t complete_reads_ = 0;
};

}  // namespace

std::unique_ptr<Part> make_trips(World& world) {
  return world.chooses("trips", 0.5) ? std::make_unique<TripCheck>(world) : nullptr;
}

}  // namespace naru::test
