// broker/net/http_client/http_transport.hpp
//
// One blocking HTTP exchange, as values and an interface. HttpSession implements it with libcurl.
#pragma once

#include <utility>
#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

struct HttpUrl {
  Bytes scheme;  // http or https
  Bytes host;
  Bytes authority;  // The host, and the port unless it is the scheme's default.
  Bytes path;       // Percent-encoded, like the query.
  Bytes query;

  // The error does not repeat the text, which may hold a secret.
  static Result<HttpUrl> parse(const Bytes& text);
  Bytes origin() const { return scheme + "://" + authority; }
  Bytes text() const { return origin() + path + (query.empty() ? "" : "?") + query; }
  // Returns the URL of a path below this one. REQUIRES: `subpath` starts with a slash.
  HttpUrl below(BytesView subpath, Bytes new_query = {}) const;
};

using HttpHeaders = std::vector<std::pair<Bytes, Bytes>>;

struct HttpCall {
  BytesView method;
  HttpUrl url;
  HttpHeaders headers{};
  BytesView body{};
};

struct HttpReply {
  int status = 0;  // 0: there was no response, and `fault` says why.
  Bytes fault{};
  Bytes body{};
  HttpHeaders headers{};  // With names in lower case.

  bool is_success() const { return status >= 200 && status < 300; }
  BytesView header(BytesView name) const;  // Empty if it is missing.
};

class HttpTransport {
 public:
  virtual ~HttpTransport() = default;
  virtual HttpReply perform(HttpCall call) = 0;
};

// Returns one printable line for an operator: the fault, or the status, its usual meaning and the
// start of `detail`.
Bytes describe_reply(const HttpReply& reply, BytesView detail);
inline Bytes describe_reply(const HttpReply& reply) { return describe_reply(reply, reply.body); }
// Returns the start of a server's text as one line of UTF-8 without control characters.
Bytes printable_excerpt(BytesView text);

}  // namespace naru::broker
