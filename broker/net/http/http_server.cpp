#include "broker/net/http/http_server.hpp"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <list>
#include <utility>

#include <boost/asio/basic_socket_acceptor.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "broker/net/http/api_socket.hpp"
#include "broker/net/http/cors.hpp"
#include "broker/net/http/http_exchange.hpp"
#include "broker/net/http/no_throw.hpp"
#include "broker/net/http/reply.hpp"
#include "broker/net/socket/descriptor_reserve.hpp"
#include "broker/text/ip_address.hpp"
#include "storage/base/log.hpp"
#include "storage/base/rate_limit.hpp"
#include "storage/base/token_bucket.hpp"

namespace naru::broker {

namespace asio = boost::asio;

namespace {

using Protocol = asio::generic::stream_protocol;

constexpr std::size_t private_connections_max = 256;  // Further ones wait to be accepted.
constexpr std::size_t followers_max = 64;             // Responses that do not end.
constexpr std::uint64_t start_wait_seconds = 5;
// Handshakes run on a shard's thread, where each can take a millisecond from MQTT.
constexpr TokenBucket::Rate handshakes_per_second = 200;
constexpr Seconds idle_timeout{60};
constexpr Seconds public_header_timeout{10};  // Of the first request, it includes the handshake.
constexpr Seconds close_timeout{2};
constexpr Millis accept_pause{100};

struct HttpConnection {
  std::shared_ptr<HttpChannel> channel;
  HttpPeer peer;
  Bytes user;                     // Of the API's Unix socket.
  bool is_busy = false;           // Set while a request is being answered.
  bool is_authenticated = false;  // Set once a request has shown a valid credential.
  bool is_reserved = false;       // Set if it has a descriptor of the DescriptorReserve.
};

HttpPeer peer_at(const asio::ip::tcp::endpoint& tcp) {
  const asio::ip::address ip = tcp.address();
  const asio::ip::address_v6 v6 =
      ip.is_v4() ? asio::ip::make_address_v6(asio::ip::v4_mapped, ip.to_v4()) : ip.to_v6();
  const Bytes host = ip.is_v4() ? ip.to_string() : "[" + ip.to_string() + "]";
  return {host + ":" + std::to_string(tcp.port()),
          IpRange::of_client(IpAddress{v6.to_bytes()}).first.text()};
}

// Returns nothing if the peer has reset the connection already.
std::optional<HttpPeer> peer_of(const HttpChannel::Socket& socket) {
  boost::system::error_code error;
  const Protocol::endpoint remote = socket.remote_endpoint(error);
  if (error) return std::nullopt;
  if (remote.protocol().family() == AF_UNIX) return HttpPeer{"unix", "unix"};
  asio::ip::tcp::endpoint tcp;
  std::memcpy(tcp.data(), remote.data(), std::min(remote.size(), tcp.capacity()));
  return peer_at(tcp);
}

// A proxy can send the requests of different clients over one connection.
HttpPeer client_of(const HttpExchange& http, const HttpPeer& peer,
                   const transport::TrustedProxies& proxies) {
  if (proxies.empty()) return peer;
  const auto client = proxies.find_client(peer.address, http.forwarded_for());
  return client ? peer_at({asio::ip::make_address(client->address.text()), client->port}) : peer;
}

std::optional<HttpResponse> parse_target_of(HttpRequest& request) {
  auto target = parse_target(request.target);
  if (!target) return refuse(400, "the path is malformed; use URL percent-encoding");
  request.path = std::move(target->path);
  request.query = std::move(target->query);
  return std::nullopt;
}

}  // namespace

// Each coroutine takes `self`, which keeps the acceptor alive until it ends.
class HttpServer::Acceptor {
 public:
  using Ref = std::shared_ptr<Acceptor>;

  Acceptor(asio::io_context& io, std::string path, PublicSocket socket, Handler handler,
           BodyTest body_kind_of)
      : path_(std::move(path)),
        public_(std::move(socket)),
        handler_(std::move(handler)),
        body_kind_of_(body_kind_of),
        socket_(io),
        pause_(io) {}

  Result<void> start(const Ref& self);
  void answer(const Ref& self, HttpRequest request, std::function<void(HttpResponse)> done);
  void stop();

 private:
  using ConnectionRef = std::shared_ptr<HttpConnection>;

  bool is_public() const { return public_.screen != nullptr; }
  std::shared_ptr<const TlsContext> tls() const { return public_.tls ? public_.tls() : nullptr; }
  bool is_revoked(const HttpConnection& connection) const;
  // Returns zero if a connection can be accepted now.
  Duration accept_delay();
  bool is_control_socket_full() const;
  void reject(HttpChannel::Socket& socket, BytesView reason) const;
  bool make_room();
  void admit(const Ref& self, HttpChannel::Socket socket);
  awaitable<void> accept(Ref self);
  awaitable<void> serve(Ref self, ConnectionRef connection);
  // Returns true if the connection can take another request.
  awaitable<bool> exchange(Ref self, ConnectionRef connection);
  awaitable<HttpResponse> handle(Ref self, HttpRequest request);

  const std::string path_;
  const PublicSocket public_;
  const Handler handler_;
  const BodyTest body_kind_of_;
  asio::basic_socket_acceptor<Protocol> socket_;
  asio::steady_timer pause_;
  std::list<ConnectionRef> connections_;  // Oldest first.
  std::size_t followers_ = 0;
  TokenBucket handshakes_{handshakes_per_second, SystemClock{}.now()};
  RateLimit failure_log_{Seconds{60}};
  bool is_stopped_ = false;
};

Result<void> HttpServer::Acceptor::start(const Ref& self) {
  const Result<int> fd = is_public() ? Result<int>{public_.fd} : open_api_socket(path_);
  if (!fd) return fd.error();
  int family = AF_UNIX;
  socklen_t size = sizeof family;
  ::getsockopt(*fd, SOL_SOCKET, SO_DOMAIN, &family, &size);
  boost::system::error_code error;
  socket_.assign(Protocol{family, 0}, *fd, error);
  if (error) return Error{Errc::io, "cannot serve the API: " + error.message()};
  asio::co_spawn(socket_.get_executor(), accept(self), asio::detached);
  return {};
}

void HttpServer::Acceptor::stop() {
  if (std::exchange(is_stopped_, true)) return;
  if (socket_.is_open() && !is_public()) ::unlink(path_.c_str());
  boost::system::error_code ignored;
  socket_.close(ignored);
  pause_.cancel();
  for (const ConnectionRef& each : connections_) {
    if (!each->is_busy) each->channel->close();
  }
}

// ---- accepting ---------------------------------------------------------------------------------

bool HttpServer::Acceptor::is_control_socket_full() const {
  const auto reserved = std::ranges::count(connections_, true, &HttpConnection::is_reserved);
  return connections_.size() >= private_connections_max ||
         std::cmp_greater_equal(reserved, DescriptorShares::of_process().control_connections());
}

Duration HttpServer::Acceptor::accept_delay() {
  if (!is_public() && is_control_socket_full()) return idle_timeout;
  if (!tls()) return Duration{0};
  handshakes_.refill(handshakes_per_second, SystemClock{}.now());
  return handshakes_.try_take() ? Duration{0} : Duration{Seconds{1}} / handshakes_per_second;
}

awaitable<void> HttpServer::Acceptor::accept(Ref self) {
  while (!is_stopped_) {
    Duration delay = accept_delay();
    if (delay == Duration{0}) {
      HttpChannel::Socket socket{socket_.get_executor()};
      auto accepted = co_await socket_.async_accept(socket, no_throw);
      if (is_stopped_) break;
      if (!std::get<0>(accepted)) {
        admit(self, std::move(socket));
        continue;
      }
      delay = accept_pause;  // The process may be out of descriptors.
    }
    pause_.expires_after(delay);
    auto woken = co_await pause_.async_wait(no_throw);
    static_cast<void>(woken);
  }
}

// Clients without a credential cannot lock the others out by keeping connections open.
bool HttpServer::Acceptor::make_room() {
  if (connections_.size() < public_.connections_max) return true;
  const auto oldest = std::ranges::find(connections_, false, &HttpConnection::is_authenticated);
  if (oldest == connections_.end()) return false;
  (*oldest)->channel->close();
  connections_.erase(oldest);
  return true;
}

void HttpServer::Acceptor::reject(HttpChannel::Socket& socket, BytesView reason) const {
  if (tls()) return;  // A response would cost a handshake.
  const Bytes response = final_response(refuse(503, reason));
  ::send(socket.native_handle(), response.data(), response.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  ::shutdown(socket.native_handle(), SHUT_WR);
}

void HttpServer::Acceptor::admit(const Ref& self, HttpChannel::Socket socket) {
  std::optional<HttpPeer> peer = peer_of(socket);
  if (!peer) return;
  const auto connection = std::make_shared<HttpConnection>();
  connection->peer = std::move(*peer);
  if (!is_public()) {
    const auto user = permitted_user(socket.native_handle());
    if (!user) {
      return log(Severity::warning, "http_refused", {{"reason", "not the broker's user or root"}});
    }
    connection->user = "uid:" + std::to_string(*user);
    connection->is_reserved = DescriptorShares::of_process().is_reserved(socket.native_handle());
  } else if (!DescriptorReserve::of_process().admit(socket.native_handle())) {
    return reject(socket, "the broker is at its limit of open files; try again, or raise it");
  } else if (!make_room()) {
    return reject(socket, "the API listener's max_connections " +
                              std::to_string(public_.connections_max) +
                              " is reached; try again, or raise it");
  }
  boost::system::error_code ignored;  // A Unix socket has no such option.
  socket.set_option(asio::ip::tcp::no_delay{true}, ignored);
  connection->channel = std::make_shared<HttpChannel>(std::move(socket), tls(), public_.devices);
  connections_.push_back(connection);
  asio::co_spawn(socket_.get_executor(), serve(self, connection), asio::detached);
}

// ---- serving -----------------------------------------------------------------------------------

bool HttpServer::Acceptor::is_revoked(const HttpConnection& connection) const {
  const auto context = tls();
  return context && connection.channel->is_revoked_by(*context);
}

awaitable<void> HttpServer::Acceptor::serve(Ref self, ConnectionRef connection) {
  HttpChannel& channel = *connection->channel;
  bool continues = true;
  while (continues && !is_stopped_) {
    auto exchanging = exchange(self, connection);
    continues = co_await std::move(exchanging);
    connection->is_busy = false;
    if (!continues || is_stopped_ || !channel.input().empty()) continue;
    channel.set_stall_limit(idle_timeout);  // The end of the response may still be in flight.
    auto reading = channel.read();
    continues = co_await std::move(reading);
  }
  const std::string failure = channel.handshake_failure();
  if (!failure.empty() && failure_log_.ask(connection->peer.network, SystemClock{}.now()).pass) {
    log(Severity::notice, "api_handshake_failed",
        {{"address", connection->peer.address}, {"reason", failure}});
  }
  channel.set_deadline(close_timeout);
  auto finishing = channel.finish();
  co_await std::move(finishing);
  connections_.remove(connection);
  if (!is_public()) pause_.cancel();
}

awaitable<bool> HttpServer::Acceptor::exchange(Ref self, ConnectionRef connection) {
  HttpChannel& channel = *connection->channel;
  HttpExchange http{channel};
  HttpRequest request;
  request.caller = connection->user;
  request.abandoned = [self, connection] {
    return self->is_stopped_ || connection->channel->has_hung_up() || self->is_revoked(*connection);
  };
  channel.set_deadline(is_public() ? public_header_timeout : idle_timeout);
  auto reading_header = http.read_header(&request);
  std::optional<HttpResponse> response = co_await std::move(reading_header);
  request.peer = client_of(http, connection->peer, public_.trusted_proxies);
  request.arrival = channel.take_arrival();
  bool is_last = response.has_value();
  if (is_revoked(*connection)) co_return false;
  if (!response) response = parse_target_of(request);
  if (!response)
    response = http.expect_body(body_kind_of_ != nullptr ? body_kind_of_(request) : BodyKind{});
  const Bytes cors = cors_fields(request, public_.origins);
  if (!response && is_public()) response = answer_preflight(request, public_.origins);
  if (!response && is_public()) response = public_.screen(request);
  // An EventSource gives up at any status but 200. So it waits for a node that is starting, and a
  // reconnect that can succeed later gets an empty stream.
  const bool is_reconnect = wants_events(request) && !request.headers.last_event_id.empty();
  for (const Patience patience{request, start_wait_seconds};
       response && response->status == 503 && wants_events(request) && !patience.over();) {
    auto pausing = Patience::pause(10);
    co_await std::move(pausing);
    response = public_.screen(request);
  }
  if (!response) {
    connection->is_authenticated = connection->is_authenticated || !request.caller.empty();
    if (request.caller.empty()) {
      channel.set_deadline(idle_timeout);  // Without a credential, a trickle gains no time.
    } else {
      channel.set_stall_limit(idle_timeout);
    }
    auto reading_body = http.read_body(&request);
    response = co_await std::move(reading_body);
    is_last = response.has_value();
  }
  if (response && response->status == 0) co_return false;
  // A client that has given up during a stall takes its command for failed.
  if (!response && request.method == "POST" && channel.has_given_up())
    response = refuse(408, "the client closed the connection first, so nothing was done");
  connection->is_busy = true;
  if (!response) {
    channel.clear_deadline();
    auto handling = handle(self, std::move(request));
    response = co_await std::move(handling);
  }
  if (is_event_stream(*response) && followers_ == followers_max) {
    response = refuse(503, "64 readers are already following streams; close one, or use wait=60");
  }
  if (is_reconnect && (response->status == 503 || response->status == 429))
    response = {200, ": " + response->body + "\nretry: 1000\n", {}, "text/event-stream"};
  response->fields += cors;
  if (response->length) connection->is_authenticated = true;  // Only a valid address gets a file.
  const std::size_t follows = is_event_stream(*response) ? 1 : 0;
  followers_ += follows;
  auto responding = http.respond(std::move(*response), is_last || is_stopped_);
  const bool continues = co_await std::move(responding);
  followers_ -= follows;
  co_return continues;
}

awaitable<HttpResponse> HttpServer::Acceptor::handle([[maybe_unused]] Ref self,
                                                     HttpRequest request) {
  // Only a request that came through no socket is not parsed yet.
  if (request.path.empty()) {
    if (auto refusal = parse_target_of(request)) co_return std::move(*refusal);
  }
  std::string failure;
  try {
    awaitable<HttpResponse> answering = handler_(std::move(request));
    HttpResponse response = co_await std::move(answering);
    co_return response;
  } catch (const std::exception& error) {
    failure = error.what();
  }
  log(Severity::error, "http_request_failed", {{"reason", failure}});
  co_return refuse(500, "internal error; see the broker's log");
}

void HttpServer::Acceptor::answer(const Ref& self, HttpRequest request,
                                  std::function<void(HttpResponse)> done) {
  request.abandoned = [self] { return self->is_stopped_; };
  request.arrival = SystemClock{}.now();
  asio::co_spawn(socket_.get_executor(), handle(self, std::move(request)),
                 [done = std::move(done)](const std::exception_ptr&, HttpResponse response) {
                   done(std::move(response));
                 });
}

// ---- the server --------------------------------------------------------------------------------

HttpServer::HttpServer(asio::io_context& io, std::string path, Handler handler,
                       BodyTest body_kind_of)
    : acceptor_(std::make_shared<Acceptor>(io, std::move(path), PublicSocket{}, std::move(handler),
                                           body_kind_of)) {}

HttpServer::HttpServer(asio::io_context& io, PublicSocket socket, Handler handler,
                       BodyTest body_kind_of)
    : acceptor_(std::make_shared<Acceptor>(io, "", std::move(socket), std::move(handler),
                                           body_kind_of)) {}

HttpServer::~HttpServer() { stop(); }

Result<void> HttpServer::start() { return acceptor_->start(acceptor_); }

void HttpServer::answer(HttpRequest request, std::function<void(HttpResponse)> done) {
  acceptor_->answer(acceptor_, std::move(request), std::move(done));
}

void HttpServer::stop() { acceptor_->stop(); }

}  // namespace naru::broker
