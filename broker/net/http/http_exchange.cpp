// broker/net/http/http_exchange.cpp
#include "broker/net/http/http_exchange.hpp"

#include <sstream>
#include <utility>

#include "broker/net/http/reply.hpp"
#include "broker/net/socket/request_parser.hpp"

namespace naru::broker {
namespace {

namespace http = boost::beast::http;

constexpr std::uint32_t header_bytes_max = 16 * 1024;
constexpr std::size_t unparsed_bytes_max = std::size_t{2} * header_bytes_max;
constexpr std::uint64_t body_bytes_max = std::uint64_t{1024} * 1024;
constexpr std::uint64_t file_bytes_max = 8 * body_bytes_max;
constexpr Seconds stall_limit{60};

HttpResponse response_to_error(const boost::system::error_code& error) {
  if (error == http::error::body_limit) {
    return refuse(
        413,
        "the body is larger than 1 MiB, 3 MiB for a campaign, or 8 MiB for a zone or tags; send "
        "less in one request");
  }
  if (error == http::error::header_limit || error == http::error::need_more) {
    return refuse(431, "the header is larger than 16 KiB; send shorter paths and headers");
  }
  return refuse(400, "the request is not valid HTTP/1.1; see the API guide");
}

// Returns the status line and the fields, without the empty line that ends them.
Bytes header_of(const HttpResponse& response) {
  Bytes text = "HTTP/1.1 " + std::to_string(response.status) + " ";
  text.append(http::obsolete_reason(http::int_to_status(response.status))).append("\r\n");
  const auto add = [&](BytesView name, BytesView value) {
    if (!value.empty()) text.append(name).append(": ").append(value).append("\r\n");
  };
  add("Content-Type", response.type);
  add("X-Content-Type-Options", "nosniff");
  add("Cache-Control", response.more || !response.etag.empty() ? "no-cache" : "no-store");
  if (is_event_stream(response)) add("X-Accel-Buffering", "no");  // nginx buffers by default.
  add("ETag", response.etag);
  add("Allow", response.allow);
  add("Warning", response.warning);
  if (response.status == 401) add("WWW-Authenticate", "Bearer realm=\"naru\"");
  if (response.status == 429) add("Retry-After", "1");
  return text + response.fields;
}

Bytes whole_response(HttpResponse response, bool keeps_alive, bool has_body) {
  if (!response.body.ends_with('\n')) response.body.push_back('\n');
  Bytes text = header_of(response);
  if (!keeps_alive) text += "Connection: close\r\n";
  if (response.status == 304) return text + "\r\n";
  text += "Content-Length: " + std::to_string(response.body.size()) + "\r\n\r\n";
  if (has_body) text += response.body;
  return text;
}

Bytes chunk_of(BytesView piece) {
  std::ostringstream size;
  size << std::hex << piece.size();
  return size.str().append("\r\n").append(piece).append("\r\n");
}

}  // namespace

HttpExchange::HttpExchange(HttpChannel& channel)
    : channel_(channel), parser_(std::make_unique<RequestParser>(header_bytes_max, UINT64_MAX)) {}

HttpExchange::~HttpExchange() = default;

awaitable<HttpExchange::Failure> HttpExchange::read_until(bool is_whole) {
  Bytes& input = channel_.input();
  std::size_t parsed_bytes = 0;
  while (!(is_whole ? parser_->is_done() : parser_->is_header_done())) {
    if (!input.empty()) {
      boost::system::error_code error;
      const std::size_t taken = parser_->put(input, error);
      input.erase(0, taken);
      // The parser's own limit omits the lines that it has finished in earlier calls.
      parsed_bytes += taken;
      if (!is_whole && parsed_bytes > header_bytes_max) error = http::error::header_limit;
      if (!error) continue;
      if (error != http::error::need_more || input.size() > unparsed_bytes_max) {
        co_return response_to_error(error);
      }
    }
    const bool has_more = co_await channel_.read();
    if (!has_more) co_return HttpResponse{0, {}, {}};
  }
  co_return std::nullopt;
}

awaitable<HttpExchange::Failure> HttpExchange::read_header(HttpRequest* request) {
  Failure failure = co_await read_until(false);
  if (failure) co_return failure;
  const auto& header = parser_->get();
  request->method = Bytes{header.method_string()};
  request->target = Bytes{header.target()};
  request->headers.accept = Bytes{header[http::field::accept]};
  request->headers.last_event_id = Bytes{header["Last-Event-ID"]};
  request->authorization = Bytes{header[http::field::authorization]};
  request->headers.if_none_match = Bytes{header[http::field::if_none_match]};
  request->headers.origin = Bytes{header[http::field::origin]};
  request->headers.range = Bytes{header[http::field::range]};
  if (request->authorization.starts_with("AWS4-")) {
    for (const auto& field : header) {
      request->headers.of_signature.emplace_back(Bytes{field.name_string()}, Bytes{field.value()});
    }
  }
  if (header.count("Idempotency-Key") != 0) {
    request->idempotency_key = Bytes{header["Idempotency-Key"]};
  }
  co_return std::nullopt;
}

Bytes HttpExchange::forwarded_for() const {
  Bytes values;
  const auto [first, end] = parser_->get().equal_range("X-Forwarded-For");
  for (auto line = first; line != end; ++line) values.append(Bytes{line->value()}).append(",");
  return values;
}

HttpExchange::Failure HttpExchange::expect_body(BodyKind kind) {
  const std::uint64_t size = parser_->content_length().value_or(0);
  is_streamed_ = kind == BodyKind::streamed;
  if (is_streamed_) {
    unread_ = size;
    if (!parser_->chunked()) return std::nullopt;
    return refuse(411, "this upload needs the header Content-Length; send a file, not a pipe");
  }
  const std::uint64_t limit = kind == BodyKind::file ? file_bytes_max : body_bytes_max;
  parser_->body_limit(limit);
  if (size <= limit) return std::nullopt;
  return response_to_error(http::error::body_limit);
}

awaitable<bool> HttpExchange::send_continue() {
  if (std::exchange(has_continued_, true) ||
      !boost::beast::iequals(parser_->get()[http::field::expect], "100-continue"))
    co_return true;
  const bool is_written = co_await channel_.write("HTTP/1.1 100 Continue\r\n\r\n");
  co_return is_written;
}

// The body bypasses the parser, so the connection ends after the response.
awaitable<std::optional<Bytes>> HttpExchange::read_piece() {
  if (unread_ == 0) co_return Bytes{};
  channel_.set_stall_limit(stall_limit);
  bool is_open = co_await send_continue();
  if (is_open && channel_.input().empty()) {
    is_open = co_await channel_.read();
  }
  channel_.clear_deadline();
  if (!is_open) co_return std::nullopt;
  Bytes piece = std::exchange(channel_.input(), {});
  piece.resize(static_cast<std::size_t>(std::min<std::uint64_t>(piece.size(), unread_)));
  unread_ -= piece.size();
  co_return piece;
}

awaitable<HttpExchange::Failure> HttpExchange::read_body(HttpRequest* request) {
  if (is_streamed_) {
    request->upload = {unread_, [this] { return read_piece(); }};
    co_return std::nullopt;
  }
  const bool is_written = co_await send_continue();
  if (!is_written) co_return HttpResponse{0, {}, {}};
  parser_->eager(true);
  Failure failure = co_await read_until(true);
  if (!failure) request->body = std::move(parser_->get().body());
  co_return failure;
}

awaitable<bool> HttpExchange::respond(HttpResponse response, bool is_last) {
  const bool is_head = parser_->is_header_done() && parser_->get().method() == http::verb::head;
  const bool keeps_alive = !is_last && parser_->is_done() && parser_->keep_alive();
  if (response.length) {
    const bool is_sent = co_await send_sized(std::move(response), keeps_alive, !is_head);
    co_return is_sent&& keeps_alive;
  }
  if (response.more && !is_head) {
    co_await stream(std::move(response));
    co_return false;
  }
  channel_.set_stall_limit(stall_limit);
  const bool is_written =
      co_await channel_.write(whole_response(std::move(response), keeps_alive, !is_head));
  co_return is_written&& keeps_alive;
}

awaitable<bool> HttpExchange::send_sized(HttpResponse response, bool keeps_alive, bool has_body) {
  const std::uint64_t length = response.length.value_or(0);
  std::optional<Bytes> piece = header_of(response) + (keeps_alive ? "" : "Connection: close\r\n") +
                               "Content-Length: " + std::to_string(length) + "\r\n\r\n";
  while (piece && !piece->empty()) {
    channel_.set_stall_limit(stall_limit);
    const bool is_written = co_await channel_.write(std::move(*piece));
    if (!is_written || !has_body) co_return is_written;
    piece = co_await response.more();
  }
  co_return piece.has_value();
}

// An interrupted response has no final chunk, so that the client notices and can resume.
awaitable<void> HttpExchange::stream(HttpResponse response) {
  const bool has_chunks = parser_->get().version() >= 11;  // Some proxies speak HTTP/1.0.
  Bytes text = header_of(response);
  if (!is_event_stream(response)) text += "Connection: close\r\n";
  text += has_chunks ? "Transfer-Encoding: chunked\r\n\r\n" : "\r\n";
  std::optional<Bytes> piece = std::move(response.body);
  while (piece) {
    channel_.set_stall_limit(stall_limit);
    text += has_chunks ? chunk_of(*piece) : *piece;
    auto writing = channel_.write(std::exchange(text, {}));
    const bool is_written = co_await std::move(writing);
    if (!is_written || piece->empty()) co_return;
    channel_.clear_deadline();
    piece = co_await response.more();
  }
}

bool is_event_stream(const HttpResponse& response) {
  return response.type.starts_with("text/event-stream");
}

Bytes final_response(HttpResponse response) {
  return whole_response(std::move(response), false, true);
}

}  // namespace naru::broker
