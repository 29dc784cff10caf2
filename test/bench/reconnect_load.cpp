// test/bench/reconnect_load.cpp
//
// The cars of reconnects.py. All connect at once, with TLS and a client certificate.
//
//   naru_reconnect_load CARS PORT CERTFILE KEYFILE
//
// One processor stands for all cars, so their first flights are computed beforehand, and they do
// not verify the broker. The program prints `ready`, and starts at a line on stdin. A car starts
// again if its connection ends or takes too long. Once all have their CONNACK, the program prints
// the number of those retries.
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <iostream>
#include <string>
#include <vector>

#include "storage/base/byte_writer.hpp"
#include "storage/base/check.hpp"
#include "tools/naru/client/tls_client.hpp"

namespace {

using naru::Bytes;
using naru::tools::TlsClient;
using Clock = std::chrono::steady_clock;

constexpr std::chrono::seconds connect_timeout{30}, retry_pause{1};

struct Car {
  Bytes id;
  std::unique_ptr<naru::tools::TlsChannel> tls{};
  int socket = -1;
  bool has_sent_connect = false;
  Clock::time_point due{};  // Of the next attempt, or of the end of this one.
};

class Storm {
 public:
  Storm(std::size_t cars, std::uint16_t port, const TlsClient& client)
      : client_(client), address_{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}} {
    for (std::size_t number = 0; number < cars; ++number)
      prepare(cars_.emplace_back(Car{"car-" + std::to_string(number)}));
  }

  // Returns the number of retries.
  std::size_t run() {
    std::array<epoll_event, 64> events{};
    for (Clock::time_point next_scan; connected_ < cars_.size();) {
      if (const auto now = Clock::now(); now >= next_scan) {
        for (Car& car : cars_) {
          if (car.due <= now) car.socket < 0 ? open(car) : retry(car);
        }
        next_scan = Clock::now() + std::chrono::milliseconds{100};
      }
      const int count = ::epoll_wait(poller_, events.data(), static_cast<int>(events.size()), 100);
      for (int i = 0; i < count; ++i) {
        const epoll_event& event = events.at(static_cast<std::size_t>(i));
        Car& car = *static_cast<Car*>(event.data.ptr);
        if ((event.events & EPOLLRDHUP) != 0 || !advance(car)) retry(car);
      }
    }
    return retries_;
  }

 private:
  void prepare(Car& car) {
    Bytes plain;
    car.tls = client_.open({});
    car.tls->receive({}, plain);
    car.has_sent_connect = false;
  }

  void open(Car& car) {
    car.socket = ::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    NARU_CHECK(car.socket >= 0);
    const int on = 1;
    ::setsockopt(car.socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    // Without a source address, the kernel's search for a free port dominates the cars' time.
    const auto host = static_cast<std::uint32_t>(1 + (&car - cars_.data()) % 200);
    const sockaddr_in source{AF_INET, 0, {htonl(INADDR_LOOPBACK + host)}, {}};
    ::setsockopt(car.socket, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof on);
    NARU_CHECK(::bind(car.socket, reinterpret_cast<const sockaddr*>(&source), sizeof source) == 0);
    const int result =
        ::connect(car.socket, reinterpret_cast<const sockaddr*>(&address_), sizeof address_);
    NARU_CHECK(result == 0 || errno == EINPROGRESS);
    epoll_event event{EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, {.ptr = &car}};
    ::epoll_ctl(poller_, EPOLL_CTL_ADD, car.socket, &event);
    car.due = Clock::now() + connect_timeout;
    // With 18,000 sockets to open first, an early car would stay silent for a long time.
    send(car);
  }

  void retry(Car& car) {
    ::close(std::exchange(car.socket, -1));
    prepare(car);
    car.due = Clock::now() + retry_pause;
    ++retries_;
  }

  static void send(Car& car) {
    Bytes& output = car.tls->output();
    if (output.empty()) return;
    const ssize_t sent = ::send(car.socket, output.data(), output.size(), MSG_NOSIGNAL);
    if (sent > 0) output.erase(0, static_cast<std::size_t>(sent));
  }

  // Returns false if the connection has ended.
  bool advance(Car& car) {
    Bytes plain;
    ssize_t size = 0;
    while ((size = ::recv(car.socket, buffer_.data(), buffer_.size(), 0)) > 0)
      NARU_CHECK(car.tls->receive({buffer_.data(), static_cast<std::size_t>(size)}, plain).empty());
    if (size == 0 || errno != EAGAIN) return false;
    if (car.tls->is_open() && !std::exchange(car.has_sent_connect, true)) {
      Bytes body{0, 4, 'M', 'Q', 'T', 'T', 4, 2, 0, 0}, packet{0x10};
      naru::ByteWriter{body}.block16(car.id);
      naru::ByteWriter{packet}.block(body);
      car.tls->send(packet);
    }
    send(car);
    if (plain.empty()) return true;
    NARU_CHECK((plain == Bytes{0x20, 2, 0, 0}));
    ::epoll_ctl(poller_, EPOLL_CTL_DEL, car.socket, nullptr);
    car.due = Clock::time_point::max();
    ++connected_;
    return true;
  }

  const TlsClient& client_;
  const sockaddr_in address_;
  const int poller_ = ::epoll_create1(0);
  std::vector<Car> cars_;
  std::array<char, 16'384> buffer_{};
  std::size_t connected_ = 0, retries_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 5) {
    std::cerr << "usage: naru_reconnect_load CARS PORT CERTFILE KEYFILE\n";
    return 2;
  }
  const auto client = TlsClient::make({{}, argv[3], argv[4], true}, "localhost");
  if (!client) {
    std::cerr << "naru_reconnect_load: " << client.error().text << '\n';
    return 1;
  }
  Storm storm{std::stoul(argv[1]), static_cast<std::uint16_t>(std::stoul(argv[2])), **client};
  std::cout << "ready\n" << std::flush;
  std::cin.get();
  std::cout << storm.run() << '\n' << std::flush;
  std::cin.get();  // The connections stay until the figures are read.
}
