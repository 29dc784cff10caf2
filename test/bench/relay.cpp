// naru_relay forwards MQTT 3.1.1 packets with as little work as an epoll server can do. It has no
// topics, sessions, storage or flow control. Its CPU time per message is the lower bound that
// compare.py divides a broker's time by.
//
//   naru_relay PORT all    forward each PUBLISH to every subscriber
//   naru_relay PORT pair   forward from the Nth client that publishes to the Nth that subscribes
//
// Each event loop iteration reads once from every readable socket, and then writes once to every
// socket that has output. The relay listens on 127.0.0.1 and runs until a signal ends it. Its
// buffers are unbounded, so it is only fit for benchmarks.

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace {

// The first byte of the fixed header. For PUBLISH, the flag bits are zero here.
enum PacketType : std::uint8_t {
  type_connect = 0x10,
  type_connack = 0x20,
  type_publish = 0x30,
  type_puback = 0x40,
  type_pubrec = 0x50,
  type_pubrel = 0x62,
  type_pubcomp = 0x70,
  type_subscribe = 0x82,
  type_suback = 0x90,
  type_unsubscribe = 0xa2,
  type_unsuback = 0xb0,
  type_pingreq = 0xc0,
  type_pingresp = 0xd0,
};

constexpr std::size_t read_bytes_max = 256 * 1024;
constexpr int events_max = 1024;

// Exits with status 1 if a system call has failed. Otherwise returns its result.
int check(int result, const char* call) {
  if (result >= 0) return result;
  std::perror(call);
  std::exit(1);
}

unsigned byte_at(std::string_view bytes, std::size_t at) {
  return static_cast<std::uint8_t>(bytes[at]);
}

// Returns the offset after the length-prefixed string at `at`. The offset is beyond the end of
// `bytes` if the string is truncated.
std::size_t skip_string(std::string_view bytes, std::size_t at) {
  if (at + 2 > bytes.size()) return at + 2;
  return at + 2 + (byte_at(bytes, at) << 8 | byte_at(bytes, at + 1));
}

// One complete packet in a receive buffer.
struct Packet {
  std::string_view whole;
  std::string_view body;  // The part after the fixed header.
};

// Returns the packet at the start of `bytes`, or nothing if that packet is incomplete.
std::optional<Packet> first_packet(std::string_view bytes) {
  std::size_t length = 0;
  for (std::size_t at = 1; at < bytes.size(); ++at) {
    length |= std::size_t{byte_at(bytes, at) & 0x7f} << (7 * (at - 1));
    if (byte_at(bytes, at) >= 0x80 && at < 4) continue;
    if (bytes.size() - (at + 1) < length) break;
    return Packet{bytes.substr(0, at + 1 + length), bytes.substr(at + 1, length)};
  }
  return std::nullopt;
}

struct Client {
  std::string input;                      // The start of an incomplete packet.
  std::string output;                     // Bytes that the socket has not accepted yet.
  std::optional<std::size_t> pair_index;  // Set by the first PUBLISH in pair mode.
  std::uint16_t last_packet_id = 0;       // Of the last PUBLISH that the client was sent.
  bool subscribed = false;                // Set by the first SUBSCRIBE.
  bool blocked = false;                   // Set while epoll watches for room in the socket.
};

// The event loop and all of its clients. Single-threaded.
class Relay {
 public:
  Relay(std::uint16_t port, bool pair_mode)
      : pair_mode_(pair_mode),
        epoll_(check(epoll_create1(0), "epoll_create1")),
        listener_(check(socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), "socket")) {
    const int on = 1;
    check(setsockopt(listener_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), "SO_REUSEADDR");
    // Accepted sockets inherit this option.
    check(setsockopt(listener_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), "TCP_NODELAY");
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    check(bind(listener_, reinterpret_cast<const sockaddr*>(&address), sizeof address), "bind");
    check(listen(listener_, SOMAXCONN), "listen");
    watch(EPOLL_CTL_ADD, listener_, EPOLLIN);
  }

  [[noreturn]] void run() {
    std::array<epoll_event, events_max> events{};
    for (;;) {
      const int count = epoll_wait(epoll_, events.data(), events_max, -1);
      if (count < 0 && errno == EINTR) continue;
      check(count, "epoll_wait");
      for (int index = 0; index < count; ++index) {
        on_event(events[static_cast<std::size_t>(index)]);
      }
      for (const int fd : pending_writes_) write_to(fd);
      pending_writes_.clear();
    }
  }

 private:
  Client& client_of(int fd) { return clients_[static_cast<std::size_t>(fd)]; }

  void watch(int operation, int fd, std::uint32_t events) const {
    epoll_event event{};
    event.events = events;
    event.data.fd = fd;
    check(epoll_ctl(epoll_, operation, fd, &event), "epoll_ctl");
  }

  void on_event(const epoll_event& event) {
    const int fd = event.data.fd;
    if (fd == listener_) return accept_clients();
    if ((event.events & EPOLLOUT) != 0) pending_writes_.push_back(fd);
    if (event.events != EPOLLOUT) read_from(fd);
  }

  void accept_clients() {
    for (;;) {
      const int fd = accept4(listener_, nullptr, nullptr, SOCK_NONBLOCK);
      if (fd < 0 && (errno == EAGAIN || errno == ECONNABORTED)) return;
      check(fd, "accept4");
      clients_.resize(std::max(clients_.size(), static_cast<std::size_t>(fd) + 1));
      watch(EPOLL_CTL_ADD, fd, EPOLLIN);
    }
  }

  void close_client(int fd) {
    if (client_of(fd).subscribed) std::erase(subscribers_, fd);
    client_of(fd) = Client{};
    close(fd);
  }

  void read_from(int fd) {
    const ssize_t size = recv(fd, buffer_.data(), buffer_.size(), 0);
    if (size < 0 && errno == EAGAIN) return;
    if (size <= 0) return close_client(fd);
    std::string& input = client_of(fd).input;
    std::string_view bytes(buffer_.data(), static_cast<std::size_t>(size));
    if (!input.empty()) bytes = input.append(bytes);
    while (const std::optional<Packet> packet = first_packet(bytes)) {
      on_packet(fd, *packet);
      bytes.remove_prefix(packet->whole.size());
    }
    input.assign(bytes);
  }

  // A failed send needs no handling: epoll reports the error, and read_from closes the socket.
  void write_to(int fd) {
    Client& client = client_of(fd);
    if (client.output.empty()) return;
    const ssize_t sent = send(fd, client.output.data(), client.output.size(), MSG_NOSIGNAL);
    if (sent > 0) client.output.erase(0, static_cast<std::size_t>(sent));
    const bool blocked = !client.output.empty();
    if (blocked != client.blocked) watch(EPOLL_CTL_MOD, fd, blocked ? EPOLLIN | EPOLLOUT : EPOLLIN);
    client.blocked = blocked;
  }

  // Returns the buffer to append to, and schedules a write for the end of this iteration.
  std::string& output_of(int fd) {
    std::string& output = client_of(fd).output;
    if (output.empty()) pending_writes_.push_back(fd);
    return output;
  }

  void reply(int fd, PacketType type, std::string_view body) {
    std::string& output = output_of(fd);
    output.push_back(static_cast<char>(type));
    std::size_t length = body.size();
    for (; length >= 0x80; length >>= 7) output.push_back(static_cast<char>(length | 0x80));
    output.push_back(static_cast<char>(length));
    output.append(body);
  }

  void on_packet(int fd, const Packet& packet) {
    const unsigned type = byte_at(packet.whole, 0);
    if ((type & 0xf0) == type_publish) return on_publish(fd, packet);
    const std::string_view packet_id = packet.body.substr(0, 2);
    switch (type) {
      case type_connect: return reply(fd, type_connack, {"\0\0", 2});
      case type_pubrec: return reply(fd, type_pubrel, packet_id);
      case type_pubrel: return reply(fd, type_pubcomp, packet_id);
      case type_subscribe: return on_subscribe(fd, packet.body);
      case type_unsubscribe: return reply(fd, type_unsuback, packet_id);
      case type_pingreq: return reply(fd, type_pingresp, "");
      default: return;  // PUBACK, PUBCOMP and DISCONNECT have no response.
    }
  }

  // Grants the requested QoS for each filter.
  void on_subscribe(int fd, std::string_view body) {
    std::string suback(body.substr(0, 2));
    for (std::size_t at = skip_string(body, 2); at < body.size(); at = skip_string(body, at + 1)) {
      suback.push_back(body[at]);
    }
    reply(fd, type_suback, suback);
    if (!client_of(fd).subscribed) subscribers_.push_back(fd);
    client_of(fd).subscribed = true;
  }

  void on_publish(int fd, const Packet& packet) {
    const unsigned qos = byte_at(packet.whole, 0) >> 1 & 3;
    std::size_t id_from_end = 0;
    if (qos != 0) {
      const std::size_t id_at = skip_string(packet.body, 0);
      if (id_at + 2 > packet.body.size()) return;
      reply(fd, qos == 1 ? type_puback : type_pubrec, packet.body.substr(id_at, 2));
      id_from_end = packet.body.size() - id_at;
    }
    if (!pair_mode_) {
      for (const int subscriber : subscribers_) forward(subscriber, packet.whole, id_from_end);
      return;
    }
    std::optional<std::size_t>& index = client_of(fd).pair_index;
    if (!index) index = publisher_count_++;
    if (subscribers_.empty()) return;
    forward(subscribers_[*index % subscribers_.size()], packet.whole, id_from_end);
  }

  // Copies a PUBLISH and gives it the subscriber's next packet identifier. `id_from_end` is the
  // distance from the identifier to the end of the packet, or 0 for QoS 0.
  void forward(int fd, std::string_view publish, std::size_t id_from_end) {
    std::string& output = output_of(fd).append(publish);
    if (id_from_end == 0) return;
    std::uint16_t& id = client_of(fd).last_packet_id;
    id = static_cast<std::uint16_t>(id % 0xffff + 1);
    output[output.size() - id_from_end] = static_cast<char>(id >> 8);
    output[output.size() - id_from_end + 1] = static_cast<char>(id);
  }

  const bool pair_mode_;
  const int epoll_;
  const int listener_;
  std::vector<Client> clients_;      // Indexed by file descriptor.
  std::vector<int> subscribers_;     // In the order of their first SUBSCRIBE.
  std::vector<int> pending_writes_;  // Sockets to write to at the end of this iteration.
  std::size_t publisher_count_ = 0;  // Clients that have been given a pair index.
  std::vector<char> buffer_ = std::vector<char>(read_bytes_max);
};

// Returns 0 if the string is not a valid port number.
std::uint16_t parse_port(const std::string& text) {
  std::uint16_t port = 0;
  const char* const end = text.data() + text.size();
  return std::from_chars(text.data(), end, port).ptr == end ? port : 0;
}

}  // namespace

int main(int argc, char** argv) {
  const std::uint16_t port = argc == 3 ? parse_port(argv[1]) : 0;
  const std::string_view mode = argc == 3 ? argv[2] : "";
  if (port == 0 || (mode != "all" && mode != "pair")) {
    std::fputs("usage: naru_relay PORT all|pair\n", stderr);
    return 2;
  }
  Relay(port, mode == "pair").run();
}
