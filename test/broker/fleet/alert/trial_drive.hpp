// test/broker/fleet/alert/trial_drive.hpp
//
// Drive sends one car's reports through a trial, with times in seconds.
#pragma once

#include <catch2/catch.hpp>

#include "broker/fleet/alert/alert_trial.hpp"

namespace naru::broker::trial_drive {

// The semantics of a new store whose state rule has `transient alarm`.
inline AlertSemantics transient_alarm() { return {.transient = {Bytes{"alarm"} + '\0'}}; }

struct Drive {
  explicit Drive(const std::vector<AlertDefinition>& alerts,
                 const std::vector<TripDefinition>& trips = {},
                 const AlertSemantics& semantics = {})
      : trial(AlertSet::compile(alerts, trips, {}, semantics).value(), nullptr) {}

  // The samples arrive together, as soon as the last one is measured.
  void batch(const std::vector<std::pair<WallMillis, BytesView>>& samples) {
    std::vector<BatchSample> timed;
    for (const auto& [second, json] : samples) {
      timed.push_back({{second * 1000, TimeSource::device_clock}, json});
      now = std::max(now, second * 1000);
    }
    trial.add("car", Report::parse(encode_batch(timed), {ReportHead::Kind::batch}).value(), now);
  }
  void report(WallMillis second, BytesView json) { batch({{second, json}}); }
  // Reports a position `metres` north of 50, 8.
  void move(WallMillis second, int speed, int metres, const Bytes& more = {}) {
    report(second, R"({"speed":)" + std::to_string(speed) + R"(,"lon":8,"lat":)" +
                       std::to_string(50 + metres / 111'195.0) + more + "}");
  }
  // Returns the events as `+NAME@SECOND`. A clear and a trip have `-`, and a late event has `!`.
  Bytes events() {
    trial.finish(now + 10'000'000);
    Bytes text;
    for (const AlertEvent& each : trial.events()) {
      text.append(text.empty() ? "" : " ")
          .append(each.kind == AlertEvent::Kind::raised ? "+" : "-");
      text.append(each.name).append("@").append(std::to_string(each.at / 1000));
      if (each.is_late) text += '!';
    }
    return text;
  }
  const Bytes& json(std::size_t event) const { return trial.events().at(event).json; }

  AlertTrial trial;
  WallMillis now = 0;
};

}  // namespace naru::broker::trial_drive
