// test/bench/fleet_load.cpp
//
// The cars of the fleet benchmarks. Each has a connection of its own and reports JSON at QoS 1.
//
//   naru_fleet_load CARS persistent|clean [tls:]PORT...
//
// A persistent car also subscribes to its commands. The cars take turns. With a rate, latency
// counts from the time when a message was due. Each line on stdin is answered with one line of
// JSON, which covers the time since the previous answer or the start of the command:
//
//   MESSAGES RATE FIELDS    Send these messages. With the rate 0, `window` are in flight.
//   start RATE FIELDS       Send without end. `lap` asks for figures, and `stop` ends the sending.
//   visit FIRST END FIELDS  Each car of this range connects, reports once and disconnects.
//
// With `start` and `visit`, a disconnected car reconnects and repeats its unacknowledged messages.
#include <poll.h>
#include <sys/epoll.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <string>
#include <utility>
#include <vector>

#include "storage/base/byte_writer.hpp"
#include "storage/base/rng.hpp"
#include "test/bench/fleet_connection.hpp"

namespace {

using naru::Bytes;
using naru::BytesView;
using naru::ByteWriter;
using naru::FleetConnection;

constexpr std::size_t window = 2'000, connects_at_once = 200;
constexpr std::size_t in_flight_max = 50'000;  // Bounds the time that `stop` takes.
constexpr double silence_max_seconds = 60;
constexpr double reconnect_seconds = 0.1;

void require(bool holds, const char* fault) {
  if (holds) return;
  std::cerr << "naru_fleet_load: " << fault << '\n';
  std::_Exit(1);
}

double seconds_now() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

// A block's length has the encoding of MQTT's Remaining Length.
Bytes encode_packet(std::uint8_t first_byte, BytesView body) {
  Bytes packet(1, static_cast<char>(first_byte));
  ByteWriter{packet}.block(body);
  return packet;
}

bool has_command() {
  pollfd input{STDIN_FILENO, POLLIN, 0};
  return ::poll(&input, 1, 0) > 0;
}

struct Car {
  std::size_t number = 0;
  bool is_visitor = false;  // Disconnects when all its packets are answered.
  bool needs_connack = true;
  bool needs_suback = false;
  std::uint16_t packet_id = 0;
  FleetConnection connection{};
  Bytes input{};
  std::vector<double> due{};  // Of its unacknowledged messages, oldest first.

  Bytes id() const { return "car-" + std::to_string(number); }
};

// The figures of one answer on stdout.
struct Lap {
  double start = seconds_now();
  std::size_t payload_bytes = 0;
  std::size_t reconnects = 0;
  std::vector<double> latencies{};

  // Prints the figures and begins the next lap. `backlog` messages are due and unacknowledged.
  void finish(std::size_t backlog = 0) {
    const double end = seconds_now();
    std::cout << R"({"seconds":)" << end - start << R"(,"messages":)" << latencies.size()
              << R"(,"payload_bytes":)" << payload_bytes << R"(,"backlog":)" << backlog
              << R"(,"reconnects":)" << reconnects << R"(,"p50_ms":)" << percentile_ms(50)
              << R"(,"p99_ms":)" << percentile_ms(99) << R"(,"max_ms":)" << percentile_ms(100)
              << "}\n"
              << std::flush;
    *this = {.start = end};
  }

  double percentile_ms(std::ptrdiff_t percent) {
    if (latencies.empty()) return 0;
    const auto at = latencies.begin() + (std::ssize(latencies) - 1) * percent / 100;
    std::ranges::nth_element(latencies, at);
    return *at * 1e3;
  }
};

class Fleet {
 public:
  Fleet(std::size_t cars, bool is_persistent, std::vector<FleetConnection::Target> targets)
      : is_persistent_{is_persistent}, targets_{std::move(targets)}, cars_(cars) {
    for (std::size_t number = 0; number < cars; ++number) {
      add_car(cars_[number] = {.number = number});
      await_answers(connects_at_once);
    }
    await_answers(0);
  }

  void run_phase(std::size_t messages, double rate, unsigned fields) {
    begin(fields, false);
    for (std::size_t sent = 0; sent < messages; ++sent) {
      if (rate == 0) await_answers(window - 1);
      const double due = rate == 0 ? seconds_now() : lap_.start + static_cast<double>(sent) / rate;
      while (seconds_now() < due) receive(1);
      report(due);
    }
    await_answers(0);
    lap_.finish();
  }

  void run_until_stopped(double rate, unsigned fields) {
    begin(fields, true);
    lap_.finish();
    const double start = lap_.start;
    for (std::size_t sent = 0;;) {
      const auto due = static_cast<std::size_t>((seconds_now() - start) * rate);
      const std::size_t end = std::min(due, sent + events_.size());  // Reading must keep up.
      for (; sent < end && unanswered_ < in_flight_max; ++sent)
        report(start + static_cast<double>(sent + 1) / rate);
      receive(1);
      if (!has_command()) continue;
      if (std::string command; !(std::cin >> command) || command != "lap") break;
      lap_.finish(due - sent + unanswered_);
    }
    await_answers(0);
    lap_.finish();
  }

  void visit(std::size_t first, std::size_t end, unsigned fields) {
    begin(fields, true);
    for (std::size_t number = first; number < end; ++number) {
      while (free_visitors_.empty() && visitors_.size() == window) await_answers(unanswered_ - 1);
      if (free_visitors_.empty()) free_visitors_.push_back(&visitors_.emplace_back());
      add_car(
          *free_visitors_.back() = {.number = number, .is_visitor = true, .due = {seconds_now()}});
      free_visitors_.pop_back();
    }
    await_answers(0);
    lap_.finish();
  }

 private:
  void begin(unsigned fields, bool reconnects) {
    fields_ = fields;
    reconnects_ = reconnects;
    lap_ = {};
  }

  void add_car(Car& car) {
    car.needs_suback = is_persistent_;
    unanswered_ += car.due.size() + (is_persistent_ ? 2 : 1);
    connect(car);
  }

  // Sends all unanswered packets of the car in one write.
  void connect(Car& car) {
    require(car.connection.open(targets_[car.number % targets_.size()]),
            "cannot connect; check the broker and the limit of open files");
    epoll_event event{EPOLLIN, {.ptr = &car}};
    ::epoll_ctl(poller_, EPOLL_CTL_ADD, car.connection.socket(), &event);
    Bytes body{0, 4, 'M', 'Q', 'T', 'T', 4, is_persistent_ ? '\0' : '\2', 0, 0};
    ByteWriter{body}.block16(car.id());
    Bytes packets = encode_packet(0x10, body);
    if (car.needs_suback) {
      Bytes subscribe(2, '\xff');  // No publish has this packet id.
      ByteWriter{subscribe}.block16("vehicles/" + car.id() + "/commands/+");
      packets += encode_packet(0x82, subscribe + '\1');
    }
    for (std::size_t left = car.due.size(); left != 0; --left) packets += encode_report(car);
    car.connection.send(packets);
  }

  void reconnect_later(Car& car) {
    require(reconnects_, "a car was refused or disconnected");
    car.connection.close();
    car.input.clear();
    if (!std::exchange(car.needs_connack, true)) ++unanswered_;
    ++lap_.reconnects;
    disconnected_.emplace_back(seconds_now() + reconnect_seconds, &car);
  }

  void report(double due) {
    require(!cars_.empty(), "CARS must be at least 1");
    Car& car = cars_[next_car_++ % cars_.size()];
    car.due.push_back(due);
    ++unanswered_;
    if (car.connection.socket() >= 0) car.connection.send(encode_report(car));
  }

  Bytes encode_report(Car& car) {
    static constexpr std::array names{"lat",     "lon",   "speed",    "heading",
                                      "battery", "range", "odometer", "rpm",
                                      "voltage", "cabin", "outside",  "throttle"};
    Bytes payload;
    for (unsigned field = 0; field < fields_; ++field) {
      payload.append(field == 0 ? "{\"" : ",\"");
      payload.append(field < names.size() ? names[field] : "signal_" + std::to_string(field));
      payload.append("\":")
          .append(std::to_string(rng_.below(90)))
          .append(".")
          .append(std::to_string(rng_.below(1'000)));
    }
    payload += '}';
    Bytes head;
    ByteWriter{head}.block16("vehicles/" + car.id() + "/telemetry");
    car.packet_id = static_cast<std::uint16_t>(car.packet_id % 0xfffe + 1);
    ByteWriter{head}.u16(car.packet_id);
    lap_.payload_bytes += payload.size();
    return encode_packet(0x32, head + payload);
  }

  void await_answers(std::size_t unanswered_max) {
    while (unanswered_ > unanswered_max) {
      const double deadline = seconds_now() + silence_max_seconds;
      for (const std::size_t before = unanswered_; unanswered_ >= before; receive(10))
        require(seconds_now() < deadline, "the broker does not answer, or refuses the cars");
    }
  }

  void receive(int timeout_ms) {
    for (; !disconnected_.empty() && disconnected_.front().first < seconds_now();
         disconnected_.pop_front())
      connect(*disconnected_.front().second);
    const int count =
        ::epoll_wait(poller_, events_.data(), static_cast<int>(events_.size()), timeout_ms);
    for (int i = 0; i < count; ++i) {
      Car& car = *static_cast<Car*>(events_[static_cast<std::size_t>(i)].data.ptr);
      if (!read_answers(car)) {
        reconnect_later(car);
      } else if (car.is_visitor && car.due.empty() && !car.needs_suback) {
        car.connection.close();
        free_visitors_.push_back(&car);
      }
    }
  }

  // Returns false if the car was refused or disconnected.
  // CONNACK, SUBACK and PUBACK all have a Remaining Length of one byte.
  bool read_answers(Car& car) {
    Bytes& input = car.input;
    if (!car.connection.receive(input)) return false;
    while (input.size() >= 2) {
      const std::size_t length = 2 + static_cast<std::size_t>(static_cast<std::uint8_t>(input[1]));
      if (input.size() < length) break;
      if (input[0] == 0x40 && !car.due.empty()) {
        lap_.latencies.push_back(seconds_now() - car.due.front());
        car.due.erase(car.due.begin());
      } else if (input[0] == 0x20 && input[length - 1] == 0) {
        car.needs_connack = false;
      } else if (input[0] == '\x90' && input[length - 1] == 1) {
        car.needs_suback = false;
      } else {
        return false;
      }
      input.erase(0, length);
      --unanswered_;
    }
    return true;
  }

  bool is_persistent_;
  std::vector<FleetConnection::Target> targets_;
  std::vector<Car> cars_;
  std::deque<Car> visitors_;
  std::vector<Car*> free_visitors_;
  std::deque<std::pair<double, Car*>> disconnected_;  // With the time of the next attempt.
  int poller_ = ::epoll_create1(0);
  std::array<epoll_event, 512> events_{};
  std::size_t next_car_ = 0, unanswered_ = 0;
  unsigned fields_ = 0;
  bool reconnects_ = true;  // Cleared for a phase, in which a disconnect is fatal.
  Lap lap_;
  naru::Rng rng_{1};
};

std::size_t parse_number(const char* text) { return std::strtoul(text, nullptr, 10); }

}  // namespace

int main(int argc, char** argv) {
  require(argc >= 4, "usage: CARS persistent|clean [tls:]PORT...");
  require(std::signal(SIGPIPE, SIG_IGN) != SIG_ERR, "cannot ignore SIGPIPE");
  std::vector<FleetConnection::Target> targets;
  for (int at = 3; at < argc; ++at) {
    const bool has_tls = BytesView{argv[at]}.starts_with("tls:");
    targets.push_back(
        {static_cast<std::uint16_t>(parse_number(argv[at] + (has_tls ? 4 : 0))), has_tls});
  }
  Fleet fleet{parse_number(argv[1]), BytesView{argv[2]} == "persistent", std::move(targets)};
  for (std::string command; std::cin >> command;) {
    std::size_t first = 0, end = 0;
    double rate = 0;
    unsigned fields = 0;
    (command == "visit" ? std::cin >> first >> end : std::cin >> rate) >> fields;
    require(fields != 0, "FIELDS must be at least 1");
    if (command == "visit") {
      fleet.visit(first, end, fields);
    } else if (command == "start") {
      fleet.run_until_stopped(rate, fields);
    } else {
      fleet.run_phase(parse_number(command.c_str()), rate, fields);
    }
  }
}
