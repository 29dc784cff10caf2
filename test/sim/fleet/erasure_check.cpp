// test/sim/fleet/erasure_check.cpp
#include "test/sim/fleet/erasure_check.hpp"

#include <nlohmann/json.hpp>

namespace naru::test {
namespace {

constexpr WallMillis erasure_watch_time = 4 * day_ms;  // Its data is read for this long.
// An hour and two scrubs; see erasure.md, "When the bytes leave the files".
constexpr WallMillis scrub_deadline = hour_ms + 30 * minute_ms;

}  // namespace

void ErasureCheck::on_confirmed(WallMillis asked_at) {
  world_.count("reports erased", erased_.emplace_back(world_, asked_at).serials.size());
  read_at_ = world_.wall() + 1;  // A read must start after the answer.
  search_at_ = std::min(search_at_, world_.wall() + minute_ms);
}

void ErasureCheck::read_soon(const Server& server) {
  if (server.is_edge || erased_.empty()) return;
  read_at_ = std::min(read_at_, world_.wall() + rng_.below(rng_.chance(0.5) ? 100 : 10'000));
}

void ErasureCheck::step() {
  faults_.step(world_);
  if (world_.has("pi-power-cuts")) {
    for (ErasedData& each : erased_) each.forget_resent(world_.events);
  }
  if (world_.wall() >= read_at_) read_all();
  if (world_.wall() >= search_at_) search_disks();
}

std::string ErasureCheck::unsettled() const {
  return searched_ < erased_.size() ? " the bytes of an erasure" : "";
}

void ErasureCheck::fail(const ErasedData& erased, const std::string& what) {
  if (!erased.is_in_force(world_)) return;
  world_.fail(erased.erasure.car->id + " was erased at " +
              world_.time_text(erased.erasure.ended_at) + ", but " + what);
}

// A read or a sink's request that began before the answer is in flight; see erasure.md.
void ErasureCheck::on_sighting(const Sighting& sighting) {
  for (const ErasedData& each : erased_) {
    if (each.erasure.car == &sighting.car && sighting.asked_at > each.erasure.ended_at &&
        each.serials.contains(sighting.serial))
      fail(each,
           std::string{sighting.where} + " has its report " + std::to_string(sighting.serial));
  }
}

// ---- reads -------------------------------------------------------------------------------------

void ErasureCheck::read_all() {
  read_at_ = no_event;
  for (const ErasedData& each : erased_) {
    if (each.erasure.ended_at + erasure_watch_time < world_.wall()) continue;
    read_reports(each);
    if (world_.has("trips") && !world_.has("wrong-clock")) read_events(each);
    read_at_ = world_.wall() + rng_.below(erasure_watch_time);
  }
  if (read_at_ == no_event) return;
  // Only a record's time of receipt shows that it is older than the erasure, if its answer was
  // lost.
  read_stream(world_, telemetry_stream, [this](const StreamReading& reading) {
    for (const ErasedData& each : erased_) {
      if (reading.asked_at <= each.erasure.ended_at || world_.has("wrong-clock")) continue;
      const auto found = std::ranges::find_if(
          reading.records, [&each](const ReadRecord& record) { return each.covers(record); });
      if (found != reading.records.end()) fail(each, "the stream has " + found->payload);
    }
  });
}

// A device that is erased as a whole is unknown, and has no document.
void ErasureCheck::get(const ErasedData& erased, const Bytes& path, OnJson on_json) {
  const Bytes target = "/v1/devices/" + erased.erasure.car->id + path;
  const WallMillis asked_at = world_.wall();
  world_.call("GET", target, {}, [=, this, on_json = std::move(on_json)](const Reply& reply) {
    if (reply.status == 0 || reply.status >= 500) return;
    if (reply.status != 200 && reply.status != 404)
      return world_.fail(target + " is refused: " + reply.body);
    world_.count("reads after erasures");
    on_json(reply.status == 200 ? nlohmann::json::parse(reply.body) : nlohmann::json::object(),
            asked_at);
  });
}

void ErasureCheck::read_reports(const ErasedData& erased) {
  using Pointer = nlohmann::json::json_pointer;
  const Car& car = *erased.erasure.car;
  get(erased, "/state", [this, &erased](const nlohmann::json& state, WallMillis asked_at) {
    const Pointer serial{"/reported/serial"};
    if (!state.contains(serial)) return check_state_is_kept(*erased.erasure.car, asked_at);
    if (asked_at > erased.erasure.ended_at && erased.covers_values(state.at(serial)))
      fail(erased, "its state has its report " + state.at(serial).dump());
  });
  get(erased, "/history?signals=serial&points=10000&exhaustive=true",
      [this, &car](const nlohmann::json& history, WallMillis asked_at) {
        for (const auto& point : history.value(Pointer{"/signals/serial"}, nlohmann::json::array()))
          world_.note_sighting({car, point.at(1).get<std::size_t>(), asked_at, "its history"});
      });
  if (world_.has("wrong-clock")) return;  // A time in the future counts as the time of receipt.
  get(erased, "/track?points=10000&exhaustive=true",
      [this, &car](const nlohmann::json& track, WallMillis asked_at) {
        for (const auto& time :
             track.value(Pointer{"/properties/times"}, nlohmann::json::array())) {
          const auto same = std::ranges::equal_range(car.reports(), time.get<WallMillis>(), {},
                                                     &Report::measured_at);
          const auto serial = static_cast<std::size_t>(same.begin() - car.reports().begin());
          if (same.size() == 1) world_.note_sighting({car, serial, asked_at, "its track"});
        }
      });
}

// The state is empty, so an erasure or a restore must have covered the car's newest report. Without
// the reports' own time, one that can have arrived with it is enough; see erasure.md.
void ErasureCheck::check_state_is_kept(const Car& car, WallMillis asked_at) {
  const DataEvents& events = world_.events;
  if (!events.restores.empty()) return;
  std::optional<std::size_t> newest;
  for (std::size_t serial = car.reports().size(); serial-- != 0;) {
    const Report report = events.at_broker(car, serial);
    if (report.attempts == 0) continue;
    const WallMillis stored_by = events.stored_by(car, serial);
    if (newest && (world_.uses_report_time() || stored_by < car.reports()[*newest].first_sent_at))
      break;
    if (events.may_be_erased(car, serial, stored_by)) return;
    if (!newest && report.answer == Report::Answer::acknowledged && stored_by < asked_at)
      newest = serial;
  }
  if (!newest) return;
  world_.fail(car.id + "'s state lacks its report " + std::to_string(*newest) +
              ", which no erasure covers");
}

void ErasureCheck::read_events(const ErasedData& erased) {
  if (erased.may_have_late_upload) return;
  get(erased, "/events", [this, &erased](const nlohmann::json& page, WallMillis) {
    for (const auto& event : page.value("events", nlohmann::json::array())) {
      const auto at = event.at("at").get<WallMillis>();
      // An event quotes the last report before `at`, and has the time of that report's values.
      const std::vector<Report>& reports = erased.erasure.car->reports();
      const auto next = std::ranges::upper_bound(reports, at, {}, &Report::measured_at);
      const auto quoted = static_cast<std::size_t>(next - reports.begin()) - 1;
      if (erased.overlaps(at, at) && erased.covers_values(quoted))
        fail(erased, "it has the event " + event.dump());
    }
  });
  get(erased, "/trips", [this, &erased](const nlohmann::json& page, WallMillis) {
    for (const auto& trip : page.value("trips", nlohmann::json::array())) {
      if (erased.overlaps(trip.at("started_at"), trip.at("ended_at")))
        fail(erased, "it has the trip " + trip.dump());
    }
  });
}

// ---- disks -------------------------------------------------------------------------------------

// The search starts long before its deadline, because retention would soon hide a finding.
void ErasureCheck::search_disks() {
  search_at_ = no_event;
  for (; searched_ < erased_.size(); ++searched_) {
    const ErasedData& erased = erased_[searched_];
    for (const Server* const server : world_.servers()) {
      const std::string place = erased.is_in_force(world_) ? find_on_disk(*server, erased) : "";
      if (place.empty()) continue;
      world_.count("erased bytes found before a scrub");
      const WallMillis deadline =
          std::max(erased.erasure.ended_at, faults_.last()) + scrub_deadline;
      search_at_ = std::max(deadline, world_.wall() + 10 * minute_ms);
      if (world_.wall() >= deadline && !grace_.extend(world_, faults_))
        fail(erased, "the disk of " + server->name + " has its " + place);
      return;
    }
    world_.count("erasures gone from the disks");
    grace_.reset();
  }
}

}  // namespace naru::test
