// broker/api/call/call.cpp
#include "broker/api/call/call.hpp"

#include "broker/text/percent.hpp"

namespace naru::broker {

Call Call::derive(Bytes method, Bytes target, Bytes body) const {
  Call derived{control, {}, mirror, campaigns, history, connect, registry};
  Target parsed = parse_target(target).value();
  derived.request = {std::move(method),       std::move(target), std::move(parsed.path),
                     std::move(parsed.query), std::move(body),   false,
                     request.abandoned};
  return derived;
}

// Of a repeated parameter the last value counts.
void set_parameter(HttpRequest& request, BytesView name, BytesView value) {
  request.query[Bytes{name}] = value;
  request.target += request.target.find('?') == Bytes::npos ? '?' : '&';
  request.target.append(name).append("=").append(percent_encode(value));
}

bool is_local(const HttpRequest& request) {
  return text_parameter(request.query, "local") == "true";
}

}  // namespace naru::broker
