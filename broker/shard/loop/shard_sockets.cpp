// Shard's part that works with sockets: accepting, reading, sending and the end of a connection.

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <optional>
#include <utility>

#include "broker/net/socket/descriptor_reserve.hpp"
#include "broker/session/context/connection_id.hpp"
#include "broker/session/front/front.hpp"
#include "broker/shard/loop/shard.hpp"

namespace naru::broker {

using boost::system::error_code;

namespace {

constexpr std::size_t accepts_a_turn = 64;
constexpr Duration linger_limit{5'000'000};   // For the last bytes to a client that does not read.
constexpr Duration parting_limit{2'000'000};  // For a client to hear that we have closed.
constexpr Duration parting_limit_at_stop{300'000};
constexpr std::size_t long_packet = 64 * 1024, unfinished_most = 4 * 1024 * 1024;
constexpr std::size_t keep_capacity = 2'048;  // Of an empty output; more is given back.
constexpr std::size_t turned_away_most = 64;  // At a time; further ones are closed without a word.

// Returns nothing if the peer has reset the connection already.
std::optional<Bytes> address_of(int fd) {
  sockaddr_storage storage{};
  socklen_t size = sizeof storage;
  if (::getpeername(fd, reinterpret_cast<sockaddr*>(&storage), &size) != 0) return std::nullopt;
  if (storage.ss_family == AF_UNIX) return "unix";
  char text[INET6_ADDRSTRLEN] = {};
  std::uint16_t port = 0;
  if (storage.ss_family == AF_INET) {
    const auto& v4 = reinterpret_cast<const sockaddr_in&>(storage);
    ::inet_ntop(AF_INET, &v4.sin_addr, text, sizeof text);
    port = ntohs(v4.sin_port);
  } else if (storage.ss_family == AF_INET6) {
    const auto& v6 = reinterpret_cast<const sockaddr_in6&>(storage);
    ::inet_ntop(AF_INET6, &v6.sin6_addr, text, sizeof text);
    port = ntohs(v6.sin6_port);
  }
  return Bytes{text} + ':' + std::to_string(port);
}

}  // namespace

void Shard::listen(int fd, Listener& listener) {
  accept(*acceptors_.emplace_back(std::make_unique<Acceptor>(context_, fd, listener)));
}

// A port that the kernel has chosen is not kept by itself.
void Shard::set_listening(bool is_listening) {
  for (const auto& acceptor : acceptors_) {
    const int fd = acceptor->descriptor.native_handle();
    sockaddr_storage address{};
    socklen_t size = sizeof address;
    auto* const plain = reinterpret_cast<sockaddr*>(&address);
    if (!is_listening) {
      const bool is_ip = ::getsockname(fd, plain, &size) == 0 && address.ss_family != AF_UNIX;
      if (!is_ip || !acceptor->closed_at.empty()) continue;
      acceptor->closed_at.assign(reinterpret_cast<const char*>(&address), size);
      ::shutdown(fd, SHUT_RD);
    } else if (!acceptor->closed_at.empty()) {
      std::memcpy(&address, acceptor->closed_at.data(), acceptor->closed_at.size());
      ::bind(fd, plain, static_cast<socklen_t>(acceptor->closed_at.size()));
      ::listen(fd, SOMAXCONN);
      acceptor->closed_at.clear();
      accept(*acceptor);
    }
  }
}

void Shard::accept(Acceptor& acceptor) {
  if (!acceptor.closed_at.empty()) return;
  acceptor.paused = handshakes_.is_full() && acceptor.listener.tls();
  if (acceptor.paused) return;
  acceptor.descriptor.async_wait(Descriptor::wait_read, [this, &acceptor](const error_code& error) {
    if (error || stopping_) return;
    accept_ready(acceptor);
    accept(acceptor);
  });
}

void Shard::accept_ready(Acceptor& acceptor) {
  for (std::size_t i = 0; i < accepts_a_turn; ++i) {
    const int fd = ::accept4(acceptor.descriptor.native_handle(), nullptr, nullptr,
                             SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0) return;
    if (DescriptorReserve::of_process().admit(fd)) {
      admit(fd, acceptor.listener);
    } else {
      ::close(fd);  // Waiting for its CONNECT would hold the reserved descriptor.
    }
  }
}

// Whom a limit keeps out is told so, if that costs no handshake.
void Shard::admit(int fd, Listener& listener) {
  ++core_.traffic().sockets;
  std::optional<Bytes> address = address_of(fd);
  // HAProxy's health check resets its connection at once. Such a peer can get no answer, and bans,
  // limits and trusted_proxy cannot be applied without its address.
  if (!address) {
    ::close(fd);
    return;
  }
  Peer peer{std::move(*address), listener.number, listener.identity_from != IdentityFrom::connect};
  peer.max_qos = listener.max_qos;
  peer.refused_versions = listener.refused_versions;
  if (!listener.mount_point.empty()) peer.mount_point = &listener.mount_point;
  const auto refusal = host_.admit_connection(fd, listener, peer.address);
  if (refusal) {
    open_turn();
    core_.front().denials().turn_away(*refusal, peer.address, host_.now());
    if (listener.has_layers() || turned_away_ >= turned_away_most) {
      ::close(fd);
      return;
    }
    peer.refusal = reason_of(refusal->kind);
  }
  const int on = 1;  // Of no meaning to a Unix socket, and no harm.
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  auto channel = Channel::of(listener, peer.address);
  adopt({fd, &listener, std::move(peer), std::move(channel), {}});
}

void Shard::adopt(Handed handed) {
  open_turn();
  const auto held = std::make_shared<Socket>(handed.fd, *handed.listener);
  Socket& socket = *held;
  socket.id = connection_id(core_.settings(), ++connections_);
  sockets_.insert(held);
  socket.turned_away = handed.peer.refusal != mqtt::ReasonCode::success;
  turned_away_ += socket.turned_away;
  core_.front().opened(socket.id, std::move(handed.peer));
  core_.front().count(socket.id, handed.counted);
  socket.channel = std::move(handed.channel);
  end_if_revoked(socket);  // It may have been on its way while a reload went by.
  if (!handed.unread.empty()) feed(socket, handed.unread);
  if (socket.channel && !socket.channel->unsent.empty()) {
    core_.output().dirty.push_back(socket.id);
  }
  end_if_over(socket);
  wait_if_wanted(socket);
}

void Shard::on_ready(Socket& socket, Socket::Wait what) {
  begin_turn();
  if (what == Socket::room) {
    ready_.stop(socket, Socket::room);
    send(socket);
    if (socket.closing && is_sent(socket)) part(socket);
  } else if (socket.parting) {
    discard(socket);
  } else if (wants_input(socket)) {
    read(socket);
  } else {
    ready_.stop(socket, Socket::input);
  }
}

void Shard::read(Socket& socket) {
  if (!socket.channel || !socket.channel->shakes_hands()) return receive(socket);
  ready_.stop(socket, Socket::input);
  handshakes_.put(*sockets_.find(socket.id));
}

void Shard::receive(Socket& socket) {
  const ssize_t n = ::recv(socket.fd, buffer_.data(), buffer_.size(), 0);
  if (n > 0) {
    const BytesView wire{buffer_.data(), static_cast<std::size_t>(n)};
    core_.front().count(socket.id, {.in = static_cast<std::uint32_t>(n)});
    socket.channel ? unwrap(socket, wire) : feed(socket, wire);
  } else if (n == 0 || (errno != EAGAIN && errno != EWOULDBLOCK && errno != EINTR)) {
    drop(socket);
  }
}

// Gives the core what came, behind what it has left; keeps what it leaves.
void Shard::feed(Socket& socket, BytesView fresh) {
  std::unique_ptr<Bytes> left = std::exchange(socket.unread, nullptr);
  if (left) fresh = left->append(fresh);
  const std::size_t taken = core_.front().receive(socket.id, fresh);
  if (taken == fresh.size()) return;
  if (left) {
    left->erase(0, taken);
  } else {
    left = std::make_unique<Bytes>(fresh.substr(taken));
  }
  socket.unread = std::move(left);
  const bool is_short = core_.settings().low_memory && socket.unread->size() > long_packet;
  if (is_short) bound_unfinished();
}

// Of long packets there may be so much in part, where memory is short: the rest may never come.
// What waits because it is not read from will be read.
void Shard::bound_unfinished() {
  std::size_t bytes = 0;
  for (const SocketRef& each : sockets_) {
    if (!each->unread || each->unread->size() <= long_packet) continue;
    const Connection* const connection = std::as_const(core_.front()).find(each->id);
    if (connection == nullptr || connection->reading.paused || !connection->takes_input()) continue;
    bytes += each->unread->size();
    if (bytes > unfinished_most) core_.front().refuse_unfinished(each->id);
  }
}

void Shard::follow_memory() {
  const bool is_low = core_.settings().low_memory;
  if (is_low != std::exchange(knows_low_memory_, is_low) && is_low) bound_unfinished();
}

bool Shard::wants_input(const Socket& socket) {
  if (socket.closing || (socket.channel && !socket.channel->wants_input())) return false;
  const Connection* const connection = std::as_const(core_.front()).find(socket.id);
  return connection != nullptr && !connection->reading.paused && connection->takes_input();
}

void Shard::wait_if_wanted(Socket& socket) {
  if (wants_input(socket)) ready_.wait(socket, Socket::input);
}

void Shard::send_all() {
  for (const ConnectionId id : std::exchange(core_.output().dirty, {})) {
    const auto found = sockets_.find(id);
    if (found == sockets_.end()) continue;
    send(**found);
  }
}

void Shard::send(Socket& socket) {
  core_.front().sending(socket.id);
  if ((socket.waits & Socket::room) != 0) return;
  if (socket.channel) return send_wrapped(socket);
  Bytes* const output = core_.front().output(socket.id);
  if (output == nullptr || output->empty()) return;
  const ssize_t n = ::send(socket.fd, output->data(), output->size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  if (n < 0 && errno != EAGAIN && errno != EWOULDBLOCK && errno != EINTR) {
    output->clear();
    core_.front().sent(socket.id);
    return hear_out(socket);
  }
  if (n > 0) {
    core_.traffic().socket_bytes_out += static_cast<std::size_t>(n);
    core_.front().count(socket.id, {.out = static_cast<std::uint32_t>(n)});
  }
  if (n == static_cast<ssize_t>(output->size())) {
    if (output->capacity() > keep_capacity) {
      Bytes{}.swap(*output);
    } else {
      output->clear();
    }
    return core_.front().drained(socket.id);
  }
  if (n > 0) output->erase(0, static_cast<std::size_t>(n));
  core_.front().sent(socket.id);
  ready_.wait(socket, Socket::room);
}

// It hears us no more, but may have said something before, such as goodbye.
void Shard::hear_out(Socket& socket) {
  if (socket.closing) return drop(socket);
  ready_.wait(socket, Socket::input);
}

bool Shard::is_sent(const Socket& socket) {
  const Bytes* const output = core_.front().output(socket.id);
  const bool is_over = socket.channel && socket.channel->is_over();  // Nobody hears the rest.
  return (output == nullptr || output->empty() || is_over) &&
         (!socket.channel || socket.channel->unsent.empty());
}

void Shard::close_all() {
  for (const ConnectionId id : std::exchange(core_.output().closing, {})) {
    const auto found = sockets_.find(id);
    if (found == sockets_.end()) continue;
    Socket& socket = **found;
    if (socket.channel && !socket.channel->has_opened() && !stopping_) {
      report(socket, "timed out");
    }
    linger(socket);
    if (is_sent(socket)) part(socket);
  }
}

void Shard::linger(Socket& socket) {
  socket.closing = true;
  socket.closing_since = host_.now();
  lingering_.push_back(*sockets_.find(socket.id));
}

// Everything is said. Closing now would answer a client that is still sending with a reset, which
// may overtake our last words: so it hears the end first, and what it sends goes nowhere.
void Shard::part(Socket& socket) {
  if (!socket.is_open() || socket.parting) return;
  open_turn();
  socket.parting = true;
  socket.closing_since = host_.now();
  if (socket.channel) say_goodbye(socket);
  ::shutdown(socket.fd, SHUT_WR);
  forget(socket);
  discard(socket);
}

void Shard::discard(Socket& socket) {
  const ssize_t n = ::recv(socket.fd, buffer_.data(), buffer_.size(), 0);
  if (n == 0 || (n < 0 && errno != EAGAIN && errno != EWOULDBLOCK && errno != EINTR)) {
    return drop(socket);
  }
  ready_.wait(socket, Socket::input);
}

// The core has nothing more to do with it.
void Shard::forget(Socket& socket) {
  socket.closing = true;
  const auto found = sockets_.find(socket.id);
  if (found == sockets_.end()) return;
  gone_.push_back(*found);
  sockets_.erase(found);
  core_.front().closed(socket.id);
}

void Shard::drop(Socket& socket) {
  if (!socket.is_open()) return;
  open_turn();
  forget(socket);
  if (socket.turned_away) {
    --turned_away_;
  } else {
    host_.connection_gone(socket.fd, socket.listener);
  }
  socket.close();
}

void Shard::resume_all() {
  for (const ConnectionId id : std::exchange(core_.output().resumed, {})) {
    const auto found = sockets_.find(id);
    if (found == sockets_.end()) continue;
    Socket& socket = **found;
    if (socket.unread) feed(socket, {});
    end_if_over(socket);
    wait_if_wanted(socket);
  }
}

void Shard::hand_over_all() {
  for (const HandOver& each : std::exchange(core_.output().hand_overs, {})) {
    const auto found = sockets_.find(each.connection);
    if (found == sockets_.end()) continue;
    const SocketRef socket = *found;
    sockets_.erase(found);
    socket->closing = true;
    ready_.stop(*socket, Socket::input);
    ready_.stop(*socket, Socket::room);
    host_.hand_over(
        each.shard,
        Handed{socket->release(), &socket->listener, each.peer, std::move(socket->channel),
               socket->unread ? std::move(*socket->unread) : Bytes{}, each.bytes});
  }
}

void Shard::end_lingering() {
  const Duration patience = stopping_ ? parting_limit_at_stop : parting_limit;
  std::erase_if(lingering_, [&](const SocketRef& socket) {
    const Duration limit = socket->parting ? patience : linger_limit;
    if (host_.now() - socket->closing_since < limit) return !socket->is_open();
    drop(*socket);
    return true;
  });
}

}  // namespace naru::broker
