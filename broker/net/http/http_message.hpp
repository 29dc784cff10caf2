// broker/net/http/http_message.hpp
//
// What the HTTP server hands to the API and gets back: one request as plain values, one response.
//
// Values of an edge; the server alone knows sockets and Beast. Lives on shard 0.
// Bounded by: the server's limits on headers and bodies.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "broker/net/http/awaitable.hpp"
#include "broker/net/http/target.hpp"
#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

struct HttpPeer {
  Bytes address;  // HOST:PORT, or "unix" on a Unix socket.
  Bytes network;  // What limits count by: an IPv4 address, or the /64 of an IPv6 address.
};

// The range of time that a token is limited to. Both ends belong to it.
struct GrantedTimes {
  static constexpr WallMillis no_end = ~WallMillis{0};
  WallMillis from = 0, to = no_end;
  bool contains(WallMillis time) const { return from <= time && time <= to; }
};

// What the caller's credential permits. Empty on the API's Unix socket, which permits everything.
struct HttpGrant {
  Bytes role, devices;
  std::vector<Bytes> commands{}, groups{};  // As in ApiToken.
  // Of an API token: its id, its expiry or 0, and a version of the record set that has it.
  Bytes token_id{};
  WallMillis expires_at = 0;
  std::uint64_t records_version = 0;
  std::optional<GrantedTimes> times{};
};

struct RequestHeaders {
  Bytes accept, last_event_id, if_none_match;
  // Names and values of all headers, but only of a request with an AWS signature, which covers
  // them.
  std::vector<std::pair<Bytes, Bytes>> of_signature;
  Bytes origin{}, range{};
};

// How a request's body reaches its handler.
enum class BodyKind : std::uint8_t {
  usual,     // In `body`, with at most 1 MiB.
  file,      // The same with 8 MiB.
  streamed,  // Through `upload`, with any size.
};

// A body that the handler reads itself, before it returns.
struct HttpUpload {
  std::uint64_t size = 0;
  // Returns the next piece, which is empty after the last, or nothing if the client is gone.
  std::function<awaitable<std::optional<Bytes>>()> read = nullptr;
};

struct HttpRequest {
  Bytes method;
  Bytes target;             // As it was written: what path and query come from.
  std::vector<Bytes> path;  // Decoded segments: /v1/clients/a%2Fb is {"v1", "clients", "a/b"}.
  Query query;              // Decoded; of a name that repeats the last one counts.
  Bytes body;
  bool passed_on = false;  // By another node, which takes this one for the home of its lane.
  // True when nobody waits for the answer any more: the client is gone or the server stops. Ask
  // it between the steps of a long wait.
  std::function<bool()> abandoned = [] { return false; };
  Bytes authorization{};  // This and the next are headers.
  std::optional<Bytes> idempotency_key{};
  HttpPeer peer{};
  // The authenticated client, such as "token:backend" or "uid:0". Empty for a health check, and
  // for a request of the broker itself or of another node.
  Bytes caller{};
  HttpGrant grant{};
  RequestHeaders headers{};
  // When it reached this machine. Empty for a request that a route makes.
  std::optional<Instant> arrival{};
  HttpUpload upload{};
};

inline bool wants_events(const HttpRequest& request) {
  return request.headers.accept.find("text/event-stream") != Bytes::npos;
}

struct HttpResponse {
  unsigned status = 200;
  Bytes body;
  Bytes allow;  // Of 405: the methods there are.
  Bytes type = "application/json";
  // What follows the body for as long as it lasts. It is asked for the next piece when the one
  // before it was taken. An empty piece completes the response; no piece interrupts it.
  std::function<awaitable<std::optional<Bytes>>()> more = nullptr;
  Bytes warning = {};  // The value of the Warning header; empty: no header.
  Bytes etag = {};     // If set, a client may cache the response and validate it with this tag.
  Bytes fields = {};   // Further header lines, each with its CRLF.
  bool is_uncommitted = false;  // Set by not_committed(). It is not sent to another node.
  // If set, the body is that many bytes from `more`, and the connection can stay open after it.
  std::optional<std::uint64_t> length{};
};

using Handler = std::function<awaitable<HttpResponse>(HttpRequest)>;
// Sees a request before its body is read. Returns a refusal, or else sets the request's caller.
using Screen = std::function<std::optional<HttpResponse>(HttpRequest&)>;

}  // namespace naru::broker
