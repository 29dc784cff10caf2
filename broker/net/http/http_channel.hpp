// broker/net/http/http_channel.hpp
//
// HttpChannel moves the bytes of one HTTP connection, over a Unix or TCP socket and with or without
// TLS. Its deadline closes the socket, which fails the pending read or write.
//
// Does IO. Used on the thread of the socket's executor, by one coroutine, which keeps it alive.
// Create it with std::make_shared. The reader bounds input().
#pragma once

#include <memory>
#include <optional>

#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/steady_timer.hpp>

#include "broker/net/http/awaitable.hpp"
#include "broker/net/tls/tls_stream.hpp"

namespace naru::broker {

class HttpChannel : public std::enable_shared_from_this<HttpChannel> {
 public:
  using Socket = boost::asio::generic::stream_protocol::socket;

  // `tls` is null for plain HTTP. `devices` is as in TlsStream.
  HttpChannel(Socket socket, std::shared_ptr<const TlsContext> tls,
              const DeviceCredentials* devices = nullptr);

  // A channel has one deadline, which each of these three calls replaces.
  void set_deadline(Duration from_now);
  // Sets a deadline that moves whenever bytes are read, or the peer takes bytes that were written.
  // It passes up to 5 s late.
  void set_stall_limit(Duration limit);
  void clear_deadline();

  // Appends at least one byte to input(). Returns false if the connection has ended.
  awaitable<bool> read();
  // Returns false if the connection has ended.
  awaitable<bool> write(Bytes bytes);
  // Closes after the peer has, or at the deadline. Closing with unread input would make the kernel
  // reset the connection, and the peer could lose the response.
  awaitable<void> finish();
  void close();

  Bytes& input() { return input_; }
  // Returns true if the peer has closed its side and waits for no response.
  bool has_hung_up();
  // Like has_hung_up(), but false for a peer that shuts down its sending side right after its
  // request and still reads, as socat does.
  bool has_given_up();
  // Returns when the request whose header was just read reached this machine. The first call also
  // counts the time that the TLS handshake lay unread, since the peer could not send before it.
  Instant take_arrival();
  // Returns true if that context or the device registry has revoked the client's certificate.
  bool is_revoked_by(const TlsContext& reloaded) const;
  // Returns OpenSSL's reason, or an empty string.
  std::string handshake_failure() const;

 private:
  // Changes whenever the connection makes progress in either direction.
  struct Progress {
    std::uint64_t transferred = 0;  // Bytes read from the socket or written to it.
    int queued = 0;                 // The kernel's count of what the peer has yet to take.
    bool operator==(const Progress&) const = default;
  };
  struct StallWatch {
    Duration limit{};
    Progress progress;
    boost::asio::steady_timer::time_point seen_at;  // When `progress` was first seen.
  };

  Progress progress();
  void start_timer(Duration from_now);
  void on_timer();
  awaitable<bool> write_wire(Bytes wire);
  // Returns the time since the kernel last received data. It is zero on a Unix socket.
  Duration input_age();

  Socket socket_;
  boost::asio::steady_timer deadline_;
  std::optional<StallWatch> stall_;  // Set while the deadline is a stall limit.
  std::uint64_t transferred_ = 0;
  std::unique_ptr<TlsStream> tls_;
  Bytes input_;
  Duration handshake_wait_{};
};

}  // namespace naru::broker
