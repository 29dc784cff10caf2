// test/sim/fleet/car.hpp
//
// Car is a vehicle with a true state, which the checkers compare with what the broker does. It
// drives, parks, sometimes in a garage without a network, and reports to vehicles/ID/telemetry:
//
//   {"serial":17,"measured_at":1700000000000,"speed":50,"odometer":1200,"lat":37.5,"lon":127.0}
//
// With `untimed-cars`, the time is in `gps_measured_at`, a name that the broker does not know.
// It reports at once when it starts or stops. Reports wait in its client while it has no network.
#pragma once

#include <optional>

#include "test/sim/fleet/mqtt_client.hpp"

namespace naru::test {

struct Report {
  enum class Answer : std::uint8_t { none, acknowledged, refused };

  WallMillis measured_at = 0;
  WallMillis first_sent_at = 0, answered_at = 0;  // 0: not yet.
  std::uint32_t speed = 0;                        // km/h
  std::uint16_t attempts = 0;
  Answer answer = Answer::none;
};

struct Drive {
  WallMillis begin = 0, end = 0;  // It stands still from `end` on.
  std::uint32_t speed = 0;
};

struct CarHabits {
  WallMillis parked_interval = 0;  // All cars report at multiples of it, which saves steps.
  WallMillis parking_max = 0;      // Between two drives.
  double garage = 0;               // The chance to park without a network.
};

class Car {
 public:
  Car(World& world, Bytes its_id, MqttClient& its_client, CarHabits habits, Rng rng);

  // Returns the index into reports() that the payload names.
  static std::optional<std::size_t> serial_of(BytesView payload);

  std::uint32_t speed_at(WallMillis time) const;
  std::uint64_t odometer_at(WallMillis time) const;  // In metres.
  const std::vector<Report>& reports() const { return reports_; }
  const std::vector<Drive>& drives() const { return drives_; }  // The last may not have ended.
  bool is_driving() const { return is_driving_; }
  bool is_in_garage() const { return is_in_garage_; }
  WallMillis next_change() const;  // When it starts or stops.

  // Parks the car for good, outside a garage. It reports no more.
  void retire();
  void step();
  WallMillis next_event() const;

  const Bytes id;
  // A part may replace it before the first step, for example by a gateway's client. A garage then
  // does not cut that client's network, but the car holds its reports back. A client with its own
  // broker is connected to a Pi in the car, which gets the reports in a garage too.
  MqttClient* client;

 private:
  void start_drive();
  void park();
  void set_in_garage(bool is_in_garage);
  void measure();
  void send(std::size_t serial);

  World& world_;
  const CarHabits habits_;
  Rng rng_;
  std::vector<Report> reports_;
  std::vector<Drive> drives_;
  std::vector<std::uint64_t> odometers_;  // At the begin of each drive.
  std::size_t handed_over_ = 0;           // Reports that the client has got.
  bool is_driving_ = false, is_in_garage_ = false;
  WallMillis drive_at_ = 0, report_at_ = 0, driving_interval_ = 0;
};

}  // namespace naru::test
