// test/sim/fleet/car.cpp
#include "test/sim/fleet/car.hpp"

#include <charconv>

#include "test/sim/fleet/world.hpp"

namespace naru::test {

Car::Car(World& world, Bytes its_id, MqttClient& its_client, CarHabits habits, Rng rng)
    : id(std::move(its_id)), client(&its_client), world_(world), habits_(habits), rng_(rng) {
  report_at_ = world_.wall();
  drive_at_ = report_at_ + 1 + rng_.below(habits_.parking_max);
}

std::optional<std::size_t> Car::serial_of(BytesView payload) {
  constexpr BytesView field = R"("serial":)";
  const std::size_t at = payload.find(field);
  if (at == BytesView::npos) return std::nullopt;
  std::size_t serial = 0;
  const auto read =
      std::from_chars(payload.data() + at + field.size(), payload.data() + payload.size(), serial);
  return read.ec == std::errc{} ? std::optional{serial} : std::nullopt;
}

std::uint32_t Car::speed_at(WallMillis time) const {
  const auto next = std::ranges::upper_bound(drives_, time, {}, &Drive::begin);
  return next != drives_.begin() && time < std::prev(next)->end ? std::prev(next)->speed : 0;
}

std::uint64_t Car::odometer_at(WallMillis time) const {
  const auto begun = static_cast<std::size_t>(
      std::ranges::upper_bound(drives_, time, {}, &Drive::begin) - drives_.begin());
  if (begun == 0) return 0;
  const Drive& last = drives_[begun - 1];
  return odometers_[begun - 1] + (std::min(time, last.end) - last.begin) * last.speed / 3'600;
}

void Car::set_in_garage(bool is_in_garage) {
  if (std::exchange(is_in_garage_, is_in_garage) == is_in_garage) return;
  world_.trace(id, is_in_garage ? " enters a garage" : " leaves its garage");
  if (client->options.id == id && client->options.broker == nullptr)
    client->set_network(!is_in_garage);
}

void Car::start_drive() {
  const WallMillis now = world_.wall();
  driving_interval_ = 10'000 + rng_.below(110'000);
  odometers_.push_back(odometer_at(now));
  drives_.push_back({now, now + driving_interval_ * (1 + rng_.below(6)),
                     static_cast<std::uint32_t>(20 + rng_.below(80))});
  world_.trace(id, " drives at ", drives_.back().speed, " km/h");
  world_.count("drives");
  is_driving_ = true;
  report_at_ = now;
}

void Car::park() {
  world_.trace(id, " parks");
  is_driving_ = false;
  report_at_ = world_.wall();
  // Some stops are short, as at a traffic light.
  drive_at_ = report_at_ + 1'000 + rng_.below(rng_.chance(0.2) ? 120'000 : habits_.parking_max);
}

void Car::retire() {
  if (is_driving_) drives_.back().end = world_.wall();
  is_driving_ = false;
  drive_at_ = report_at_ = no_event;
  set_in_garage(false);
}

void Car::measure() {
  const WallMillis now = world_.wall(), parked = habits_.parked_interval;
  reports_.push_back({.measured_at = now, .speed = speed_at(now)});
  report_at_ = is_driving_ ? now + driving_interval_ : (now / parked + 1) * parked;
}

void Car::send(std::size_t serial) {
  const Report& report = reports_[serial];
  const std::uint64_t odometer = odometer_at(report.measured_at);
  constexpr double degrees_per_metre = 1.0 / 111'195;
  constexpr std::uint64_t road_metres = 100'000;  // The car turns around at its ends.
  const std::uint64_t lap = odometer % (2 * road_metres);
  const auto north = static_cast<double>(std::min(lap, 2 * road_metres - lap));
  const char* const time_field =
      world_.has("untimed-cars") ? R"(,"gps_measured_at":)" : R"(,"measured_at":)";
  Bytes payload = R"({"serial":)" + std::to_string(serial) + time_field +
                  std::to_string(report.measured_at) + R"(,"speed":)" +
                  std::to_string(report.speed) + R"(,"odometer":)" + std::to_string(odometer) +
                  R"(,"lat":)" + std::to_string(37 + north * degrees_per_metre) + R"(,"lon":127})";
  const auto on_sent = [this, serial] {
    if (reports_[serial].attempts++ == 0) reports_[serial].first_sent_at = world_.wall();
  };
  const auto on_answer = [this, serial](bool is_accepted) {
    world_.trace(id, "'s report ", serial, is_accepted ? " is acknowledged" : " is refused");
    world_.count(is_accepted ? "reports acknowledged" : "reports refused");
    reports_[serial].answer = is_accepted ? Report::Answer::acknowledged : Report::Answer::refused;
    reports_[serial].answered_at = world_.wall();
    if (!is_accepted) world_.note_harm(*client->server(), id + "'s report is refused");
  };
  client->publish({"vehicles/" + id + "/telemetry",
                   std::move(payload),
                   {},
                   on_sent,
                   on_answer,
                   report.measured_at});
}

void Car::step() {
  const WallMillis now = world_.wall();
  if (is_driving_ && now >= drives_.back().end) {
    park();
    set_in_garage(!world_.is_calm() && rng_.chance(habits_.garage));
  } else if (!is_driving_ && now >= drive_at_) {
    start_drive();
  } else if (is_in_garage_ && (world_.is_calm() || (is_driving_ && now >= report_at_))) {
    set_in_garage(false);  // It has driven one interval, and the broker knows nothing of that.
  }
  if (now >= report_at_) measure();
  const bool can_send = !is_in_garage_ || client->options.broker != nullptr;
  while (can_send && handed_over_ < reports_.size()) send(handed_over_++);
}

WallMillis Car::next_change() const { return is_driving_ ? drives_.back().end : drive_at_; }

WallMillis Car::next_event() const { return std::min(report_at_, next_change()); }

}  // namespace naru::test
