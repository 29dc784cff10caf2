// broker/net/http/cors.cpp
#include "broker/net/http/cors.hpp"

#include <algorithm>

#include "broker/net/http/reply.hpp"

namespace naru::broker {
namespace {

bool has_listed_origin(const HttpRequest& request, std::span<const Bytes> origins) {
  return std::ranges::find(origins, request.headers.origin) != origins.end();
}

}  // namespace

Bytes cors_fields(const HttpRequest& request, std::span<const Bytes> origins) {
  if (origins.empty()) return {};
  if (!has_listed_origin(request, origins)) return "Vary: Origin\r\n";
  return "Vary: Origin\r\nAccess-Control-Allow-Origin: " + request.headers.origin +
         "\r\nAccess-Control-Expose-Headers: Warning, ETag, Retry-After\r\n";
}

std::optional<HttpResponse> answer_preflight(const HttpRequest& request,
                                             std::span<const Bytes> origins) {
  if (request.method != "OPTIONS" || request.headers.origin.empty()) return std::nullopt;
  if (!has_listed_origin(request, origins))
    return refuse(403, "web apps of this origin may not call the API; list it in api_origin");
  HttpResponse response{200, "{}", {}};
  response.fields =
      "Access-Control-Allow-Methods: GET, HEAD, POST, PUT, PATCH, DELETE\r\n"
      "Access-Control-Allow-Headers: Authorization, Content-Type, Idempotency-Key, "
      "Last-Event-ID, If-None-Match, Cache-Control\r\n"
      "Access-Control-Max-Age: 600\r\n";
  return response;
}

}  // namespace naru::broker
