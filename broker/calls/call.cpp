// broker/calls/call.cpp
#include "broker/calls/call.hpp"

#include <nlohmann/json.hpp>

#include "broker/text/percent.hpp"

namespace naru::broker {

HttpRequest make_request(Bytes method, Bytes target, Bytes body, std::uint64_t seconds) {
  Target parsed = parse_target(target).value();
  HttpRequest request{std::move(method), std::move(target), std::move(parsed.path),
                      std::move(parsed.query), std::move(body)};
  if (seconds != 0)
    request.abandoned = [patience = Patience{request, seconds}] { return patience.over(); };
  return request;
}

Call Call::derive(Bytes method, Bytes target, Bytes body) const {
  HttpRequest own = make_request(std::move(method), std::move(target), std::move(body));
  own.abandoned = request.abandoned;
  return {control, std::move(own), mirror, services};
}

Bytes reason_of(const HttpResponse& refusal) {
  const Json body = parse_json(refusal.body).value_or(Json{});
  return body.is_object() ? body.value("error", "") : "";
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
