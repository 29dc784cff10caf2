// test/bench/fleet_load.cpp
//
// The cars of main_job.py. Each has a connection of its own and reports JSON at QoS 1.
//
//   naru_fleet_load CARS persistent|clean PORT...
//
// A persistent car also subscribes to its commands. Each line on stdin, "MESSAGES RATE FIELDS",
// runs one phase and is answered with one line of JSON. The cars take turns. With a rate, latency
// counts from the time when a message was due. With the rate 0, `window` messages are in flight.
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <string>
#include <vector>

#include "storage/base/byte_writer.hpp"
#include "storage/base/rng.hpp"

namespace {

using naru::Bytes;
using naru::BytesView;
using naru::ByteWriter;

constexpr std::size_t window = 2'000, connects_at_once = 200;
constexpr int silence_max_ms = 60'000;

void require(bool holds, const char* fault) {
  if (holds) return;
  std::cerr << "naru_fleet_load: " << fault << '\n';
  std::_Exit(1);
}

double seconds_now() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

struct Car {
  Bytes id;
  int socket = -1;
  std::uint16_t packet_id = 0;
  Bytes input{};
  std::vector<double> due{};  // Of its unacknowledged messages, oldest first.

  // A block's length has the encoding of MQTT's Remaining Length.
  void send(std::uint8_t first_byte, BytesView body) const {
    Bytes packet(1, static_cast<char>(first_byte));
    ByteWriter{packet}.block(body);
    require(::send(socket, packet.data(), packet.size(), MSG_NOSIGNAL) == std::ssize(packet),
            "a connection was closed");
  }
};

class Fleet {
 public:
  void add_car(std::uint16_t port, bool is_persistent) {
    Car& car = cars_.emplace_back(
        Car{"car-" + std::to_string(cars_.size()), ::socket(AF_INET, SOCK_STREAM, 0)});
    const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
    require(::connect(car.socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0,
            "cannot connect; check the limit of open files");
    const int on = 1;
    ::setsockopt(car.socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    epoll_event event{EPOLLIN, {.u64 = cars_.size() - 1}};
    ::epoll_ctl(poller_, EPOLL_CTL_ADD, car.socket, &event);
    Bytes connect{0, 4, 'M', 'Q', 'T', 'T', 4, is_persistent ? '\0' : '\2', 0, 0};
    ByteWriter{connect}.block16(car.id);
    request(car, 0x10, connect);
    if (is_persistent) {
      Bytes subscribe{0, 1};
      ByteWriter{subscribe}.block16("vehicles/" + car.id + "/commands/+");
      request(car, 0x82, subscribe + '\1');
    }
    await_answers(connects_at_once);
  }

  void run_phase(std::size_t messages, double rate, unsigned fields) {
    await_answers(0);
    latencies_.clear();
    std::size_t bytes = 0;
    const double start = seconds_now();
    for (std::size_t sent = 0; sent < messages; ++sent) {
      if (rate == 0) await_answers(window - 1);
      const double due = rate == 0 ? seconds_now() : start + static_cast<double>(sent) / rate;
      while (seconds_now() < due) receive(1);
      bytes += report(cars_[next_car_++ % cars_.size()], fields, due);
    }
    await_answers(0);
    const double seconds = seconds_now() - start;
    std::ranges::sort(latencies_);
    std::cout << R"({"seconds":)" << seconds << R"(,"payload_bytes":)" << bytes << R"(,"p50_ms":)"
              << latencies_[messages / 2] * 1e3 << R"(,"p99_ms":)"
              << latencies_[messages * 99 / 100] * 1e3 << "}\n"
              << std::flush;
  }

 private:
  void request(const Car& car, std::uint8_t first_byte, BytesView body) {
    car.send(first_byte, body);
    ++unanswered_;
  }

  // Returns the size of the payload.
  std::size_t report(Car& car, unsigned fields, double due) {
    static constexpr std::array names{"lat",     "lon",   "speed",    "heading",
                                      "battery", "range", "odometer", "rpm",
                                      "voltage", "cabin", "outside",  "throttle"};
    Bytes payload;
    for (unsigned field = 0; field < fields; ++field) {
      payload.append(field == 0 ? "{\"" : ",\"");
      payload.append(field < names.size() ? names[field] : "signal_" + std::to_string(field));
      payload.append("\":")
          .append(std::to_string(rng_.below(90)))
          .append(".")
          .append(std::to_string(rng_.below(1'000)));
    }
    payload += '}';
    Bytes head;
    ByteWriter{head}.block16("vehicles/" + car.id + "/telemetry");
    car.packet_id = static_cast<std::uint16_t>(car.packet_id % 0xffff + 1);
    ByteWriter{head}.u16(car.packet_id);
    car.due.push_back(due);
    request(car, 0x32, head + payload);
    return payload.size();
  }

  void await_answers(std::size_t unanswered_max) {
    while (unanswered_ > unanswered_max)
      require(receive(silence_max_ms), "the broker does not answer");
  }

  // Returns false if nothing has arrived in that time.
  bool receive(int timeout_ms) {
    const int count =
        ::epoll_wait(poller_, events_.data(), static_cast<int>(events_.size()), timeout_ms);
    for (int i = 0; i < count; ++i)
      read_answers(cars_[events_[static_cast<std::size_t>(i)].data.u64]);
    return count != 0;
  }

  // CONNACK, SUBACK and PUBACK all have a Remaining Length of one byte.
  void read_answers(Car& car) {
    std::array<char, 256> buffer{};
    const ssize_t size = ::recv(car.socket, buffer.data(), buffer.size(), 0);
    require(size > 0, "a connection was closed");
    Bytes& input = car.input.append(buffer.data(), static_cast<std::size_t>(size));
    while (input.size() >= 2) {
      const std::size_t length = 2 + static_cast<std::size_t>(static_cast<std::uint8_t>(input[1]));
      if (input.size() < length) return;
      if (input[0] == 0x40 && !car.due.empty()) {
        latencies_.push_back(seconds_now() - car.due.front());
        car.due.erase(car.due.begin());
      } else {
        require(input[length - 1] == (input[0] == 0x20 ? 0 : 1), "a car was refused");
      }
      input.erase(0, length);
      --unanswered_;
    }
  }

  int poller_ = ::epoll_create1(0);
  std::array<epoll_event, 512> events_{};
  std::vector<Car> cars_;
  std::size_t next_car_ = 0, unanswered_ = 0;
  std::vector<double> latencies_;
  naru::Rng rng_{1};
};

}  // namespace

int main(int argc, char** argv) {
  const std::vector<const char*> arguments(argv + 1, argv + argc);
  require(arguments.size() >= 3, "usage: CARS persistent|clean PORT...");
  const auto number = [&](std::size_t at) { return std::strtoul(arguments[at], nullptr, 10); };
  require(number(0) != 0, "CARS must be at least 1");
  Fleet fleet;
  for (std::size_t car = 0; car < number(0); ++car) {
    fleet.add_car(static_cast<std::uint16_t>(number(2 + car % (arguments.size() - 2))),
                  BytesView{arguments[1]} == "persistent");
  }
  std::size_t messages = 0;
  double rate = 0;
  for (unsigned fields = 0; std::cin >> messages >> rate >> fields;) {
    require(messages != 0 && fields != 0, "MESSAGES and FIELDS must be at least 1");
    fleet.run_phase(messages, rate, fields);
  }
}
