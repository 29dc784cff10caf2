// broker/net/http/http_server.hpp
//
// HttpServer accepts HTTP/1.1 connections on one listening socket and gives their requests to a
// handler. The socket is the API's Unix socket, or one of an HTTP listener.
//
// Does IO. Used on the thread of its io_context; only start() may be called on another one.
// What the handler and the screen refer to must outlive the server.
// Bounded by the limits at the top of http_server.cpp, and those of HttpExchange.
#pragma once

#include <memory>
#include <string>

#include <boost/asio/io_context.hpp>

#include "broker/mqtt/transport/trusted_proxies.hpp"
#include "broker/net/http/http_message.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

class DeviceCredentials;
class TlsContext;

// A socket that clients without any permission can reach.
struct PublicSocket {
  int fd = -1;  // It listens already. The server owns it.
  std::size_t connections_max = 0;
  std::function<std::shared_ptr<const TlsContext>()> tls;  // The context in force, or null.
  Screen screen;
  transport::TrustedProxies trusted_proxies{};
  std::vector<Bytes> origins{};                // Of the web apps that may call it.
  const DeviceCredentials* devices = nullptr;  // Null without a device CA.
};

class HttpServer {
 public:
  // Sees a request before its body is read. Null means BodyKind::usual.
  using BodyTest = BodyKind (*)(const HttpRequest&);

  // Serves the broker's user and root on a Unix socket; see api_socket.hpp.
  HttpServer(boost::asio::io_context& io, std::string path, Handler handler,
             BodyTest body_kind_of = nullptr);
  HttpServer(boost::asio::io_context& io, PublicSocket socket, Handler handler,
             BodyTest body_kind_of = nullptr);
  ~HttpServer();  // Stops.
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  [[nodiscard]] Result<void> start();
  // Answers a request that came through no socket. `done` is called later, on this thread.
  void answer(HttpRequest request, std::function<void(HttpResponse)> done);
  // Stops accepting and ends long polls. Each connection closes after its current response.
  void stop();

 private:
  class Acceptor;
  std::shared_ptr<Acceptor> acceptor_;  // Shared with the connections that are still open.
};

}  // namespace naru::broker
