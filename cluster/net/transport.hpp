// cluster/net/transport.hpp
//
// Transport is one TCP connection between two nodes under TLS, called or accepted. It makes one
// recv of a readiness and one send of a turn, however many frames they hold.
//
// Edge. Lives on the thread of its io_context. Owned by whoever is its host, which must close() it
// before it dies; handlers under way keep what is left. Bounded: what its host sends while it is
// not idle, so a host waits for transport_idle().
#pragma once

#include <memory>
#include <string>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "cluster/net/psk_tls.hpp"
#include "storage/base/bytes.hpp"

namespace naru::cluster {

class TransportHost {
 public:
  virtual ~TransportHost() = default;
  virtual void transport_ready() = 0;
  virtual void transport_bytes(BytesView bytes) = 0;
  virtual void transport_idle() = 0;
  // The last call. Why is empty where the peer closed it or the network did.
  virtual void transport_broken(const std::string& why) = 0;
};

// Where bytes are worked on; one for all transports of a thread.
struct TransportRoom {
  Bytes wire = Bytes(64 * 1024, '\0');
  Bytes plain;
};

class Transport : public std::enable_shared_from_this<Transport> {
 public:
  using Socket = boost::asio::basic_stream_socket<boost::asio::ip::tcp,
                                                  boost::asio::io_context::executor_type>;

  Transport(Socket socket, std::shared_ptr<const PskContext> tls, TransportRoom& room,
            bool is_caller);

  void set_host(TransportHost* host) { host_ = host; }
  void call(const boost::asio::ip::tcp::endpoint& peer);
  // The socket is connected.
  void start();
  // REQUIRES: transport_ready() was called.
  void send(BytesView plain);
  bool is_idle() const { return output_.empty(); }
  const Bytes& token_id() const { return tls_.token_id(); }  // See PskStream.
  void close();

 private:
  void wait_readable();
  void on_readable();
  void take(std::size_t size);
  void flush();
  void fail(const std::string& why);

  Socket socket_;
  PskStream tls_;
  TransportRoom& room_;
  TransportHost* host_ = nullptr;  // Null: closed.
  Bytes output_;
  std::size_t sent_ = 0;  // Of output_.
  bool is_waiting_ = false;
  bool is_ready_ = false;
};

}  // namespace naru::cluster
