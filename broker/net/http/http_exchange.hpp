// broker/net/http/http_exchange.hpp
//
// HttpExchange reads one HTTP/1.1 request from a channel and writes its response. The header and
// the body are read separately, so that a request can be refused before its body takes memory.
//
// Does IO; Beast stays in http_exchange.cpp. Used by the coroutine that serves the channel, which
// sets the deadlines for reading. Bounded by 16 KiB of header and 1 MiB of body.
#pragma once

#include <memory>

#include "broker/net/http/http_channel.hpp"
#include "broker/net/http/http_message.hpp"

namespace naru::broker {

class RequestParser;

class HttpExchange {
 public:
  // Empty if the part was read. Otherwise the response to send, or status 0 if the peer is gone.
  using Failure = std::optional<HttpResponse>;

  explicit HttpExchange(HttpChannel& channel);
  ~HttpExchange();
  HttpExchange(const HttpExchange&) = delete;
  HttpExchange& operator=(const HttpExchange&) = delete;

  // Fills in the method, the target and the headers.
  awaitable<Failure> read_header(HttpRequest* request);
  // Returns the values of all X-Forwarded-For lines, joined by commas. Call after read_header().
  Bytes forwarded_for() const;
  // Refuses a body that is too large for its kind. Call it before read_body().
  Failure expect_body(BodyKind kind);
  // For a streamed body it only sets the request's upload, which borrows this exchange.
  awaitable<Failure> read_body(HttpRequest* request);
  // Returns true if the connection can take another request. `is_last` prevents that.
  awaitable<bool> respond(HttpResponse response, bool is_last);

 private:
  awaitable<Failure> read_until(bool is_whole);
  awaitable<bool> send_continue();
  awaitable<std::optional<Bytes>> read_piece();
  awaitable<void> stream(HttpResponse response);
  awaitable<bool> send_sized(HttpResponse response, bool keeps_alive, bool has_body);

  HttpChannel& channel_;
  std::unique_ptr<RequestParser> parser_;
  bool is_streamed_ = false, has_continued_ = false;
  std::uint64_t unread_ = 0;  // Of a streamed body.
};

// Returns true for server-sent events, which continue until the client disconnects.
bool is_event_stream(const HttpResponse& response);

// Returns the bytes of a complete response that ends the connection.
Bytes final_response(HttpResponse response);

}  // namespace naru::broker
