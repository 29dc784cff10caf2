// test/bench/fleet_connection.hpp
#pragma once

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <memory>

#include "storage/base/byte_writer.hpp"

namespace naru {

// A car's blocking connection to a loopback port. TLS does not verify the broker's certificate.
// All connections belong to one thread, which must ignore SIGPIPE.
class FleetConnection {
 public:
  struct Target {
    std::uint16_t port;
    bool has_tls;
  };

  // Returns false if the connection or the TLS handshake fails.
  bool open(Target target) {
    socket_ = ::socket(AF_INET, SOCK_STREAM, 0);
    const int on = 1;
    ::setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    // A reset leaves no TIME_WAIT, so a million connections do not use up the ephemeral ports.
    const linger reset{1, 0};
    ::setsockopt(socket_, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    const timeval timeout{60, 0};
    ::setsockopt(socket_, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    const sockaddr_in address{AF_INET, htons(target.port), {htonl(INADDR_LOOPBACK)}, {}};
    if (::connect(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
      return false;
    if (!target.has_tls) return true;
    ::setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    static const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context{
        SSL_CTX_new(TLS_client_method()), SSL_CTX_free};
    tls_.reset(SSL_new(context.get()));
    SSL_set_fd(tls_.get(), socket_);
    if (SSL_connect(tls_.get()) != 1) return false;
    SSL_clear_mode(tls_.get(), SSL_MODE_AUTO_RETRY);  // Or a session ticket would block a read.
    return true;
  }

  void close() {
    tls_.reset();
    ::close(socket_);
    socket_ = -1;
  }

  // Returns -1 while the connection is closed.
  int socket() const { return socket_; }

  // After a failure the socket is readable, and receive() returns false.
  void send(BytesView bytes) {
    const ssize_t sent = tls_ ? SSL_write(tls_.get(), bytes.data(), static_cast<int>(bytes.size()))
                              : ::send(socket_, bytes.data(), bytes.size(), 0);
    if (sent != std::ssize(bytes)) ::shutdown(socket_, SHUT_RDWR);
  }

  // Appends to `input` from a readable socket. Returns false if the connection has ended.
  bool receive(Bytes& input) {
    constexpr int tls_record_max = 16'384;
    static std::array<char, tls_record_max> buffer;
    const ssize_t size = tls_ ? SSL_read(tls_.get(), buffer.data(), tls_record_max)
                              : ::recv(socket_, buffer.data(), buffer.size(), 0);
    if (size <= 0)
      return tls_ && SSL_get_error(tls_.get(), static_cast<int>(size)) == SSL_ERROR_WANT_READ;
    input.append(buffer.data(), static_cast<std::size_t>(size));
    return true;
  }

 private:
  int socket_ = -1;
  std::unique_ptr<SSL, decltype(&SSL_free)> tls_{nullptr, SSL_free};
};

}  // namespace naru
