// broker/api/aws/iot_data_api.cpp
#include "broker/api/aws/iot_data_api.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/net/http/query_warning.hpp"
#include "broker/net/http_client/http_transport.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/percent.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {
namespace {

// The SDKs choose their exception by this name.
BytesView aws_error_type(unsigned status) {
  switch (status) {
    case 400: return "InvalidRequestException";
    case 401: return "UnauthorizedException";
    case 403: return "ForbiddenException";
    case 404: return "ResourceNotFoundException";
    case 405: return "MethodNotAllowedException";
    case 409: return "ConflictException";
    case 413: return "RequestEntityTooLargeException";
    case 415: return "UnsupportedDocumentEncodingException";
    case 429: return "ThrottlingException";
    case 503: return "ServiceUnavailableException";
    default: return "InternalFailureException";
  }
}

HttpResponse as_aws_response(HttpResponse response) {
  if (response.status < 400) return response;
  const Json body = parse_json(response.body).value_or(Json::object());
  response.body = dump(Json{{"message", body.value("error", "")}});
  response.fields.append("x-amzn-ErrorType: ")
      .append(aws_error_type(response.status))
      .append("\r\n");
  return response;
}

// A value that is not a number stays a string, which the route then refuses.
Json number_or_text(const Bytes& text) {
  const auto number = parse_number(text);
  return number ? Json(*number) : Json(text);
}

Result<Bytes> publish_body(const HttpRequest& request) {
  Bytes topic = request.path[1];
  for (std::size_t level = 2; level < request.path.size(); ++level)
    topic += '/' + request.path[level];
  Json body{{"topic", topic}, {"payload_base64", encode_base64(request.body)}, {"qos", 0}};
  for (const auto& [name, value] : request.query) {
    if (name == "qos") body["qos"] = number_or_text(value);
    if (name == "retain") body["retain"] = value == "true";
    if (name == "messageExpiry" && value != "0") body["expires_s"] = number_or_text(value);
    if (name == "contentType") body["content_type"] = value;
    if (name == "responseTopic") body["response_topic"] = value;
  }
  for (const auto& [written_name, value] : request.headers.of_signature) {
    const Bytes name = ascii_lower(written_name);
    if (name == "x-amz-mqtt5-correlation-data") body["correlation_data"] = value;
    if (name == "x-amz-mqtt5-payload-format-indicator") body["utf8"] = value == "UTF8_DATA";
    if (name != "x-amz-mqtt5-user-properties") continue;
    auto properties = parse_json(decode_base64(value).value_or(""));
    if (!properties) return Error{Errc::invalid, "the user properties are not JSON in base64"};
    body["user_properties"] = std::move(*properties);
  }
  return dump(body);
}

// Gives the call all parameters that are not in its body, so that /v1 obeys or refuses them.
Result<void> pass_query(const HttpRequest& request, HttpRequest& call) {
  constexpr BytesView in_publish_body = "qos retain messageExpiry contentType responseTopic";
  const bool is_publish = call.path[1] == "publish";
  const auto written = parse_target(request.target);
  if (request.method != "GET" && written && !written->conflicting.empty()) {
    return Error{Errc::invalid, "query parameter '" + *written->conflicting.begin() +
                                    "' has several values; give only one"};
  }
  for (const auto& [aws_name, value] : request.query) {
    if (is_publish && is_known_parameter(in_publish_body, aws_name)) continue;
    const Bytes name = aws_name == "name" ? "shadow" : aws_name;
    call.target += call.query.empty() ? '?' : '&';
    call.target.append(percent_encode(name)).append("=").append(percent_encode(value));
    call.query[name] = value;
  }
  return {};
}

// Returns the request to /v1 that does the same.
Result<HttpRequest> translate_iot_data(const HttpRequest& request) {
  const std::vector<Bytes>& path = request.path;
  const std::vector<Bytes> list_path = {"api", "things", "shadow", "ListNamedShadowsForThing"};
  HttpRequest call{.method = request.method,
                   .target = {},
                   .path = {},
                   .query = {},
                   .body = {},
                   .abandoned = request.abandoned,
                   .peer = request.peer};
  if (path.size() >= 2 && path[0] == "topics") {
    auto body = publish_body(request);
    if (!body) return body.error();
    call.path = {"v1", "publish"};
    call.body = std::move(*body);
  } else if (path.size() == 3 && path[0] == "things" && path[2] == "shadow") {
    call.path = {"v1", "devices", path[1], "shadow"};
    call.body = request.body;
  } else if (path.size() == list_path.size() + 1 &&
             std::equal(list_path.begin(), list_path.end(), path.begin())) {
    call.path = {"v1", "devices", path.back(), "shadows"};
  } else {
    return Error{Errc::not_found, "only Publish and the operations on shadows are supported"};
  }
  call.target = write_path(call.path);
  if (const auto passed = pass_query(request, call); !passed) return passed.error();
  return call;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<HttpResponse> answer_iot_data(Handler api, std::shared_ptr<ApiGuard> guard,
                                        HttpRequest request) {
  Result<HttpRequest> call = translate_iot_data(request);
  if (!call) co_return as_aws_response(refuse(call.error()));
  if (auto refusal = guard->admit_signed(request, *call))
    co_return as_aws_response(std::move(*refusal));
  HttpResponse response = co_await api(std::move(*call));
  co_return as_aws_response(std::move(response));
}

}  // namespace

Screen with_iot_data(Screen next, std::shared_ptr<ApiGuard> guard) {
  return [next = std::move(next), guard = std::move(guard)](HttpRequest& request) {
    if (request.headers.of_signature.empty()) return next(request);
    std::optional<HttpResponse> refusal = guard->screen_signed(request);
    if (refusal) refusal = as_aws_response(std::move(*refusal));
    return refusal;
  };
}

Handler with_iot_data(Handler api, std::shared_ptr<ApiGuard> guard) {
  return [api = std::move(api), guard = std::move(guard)](HttpRequest request) {
    if (request.headers.of_signature.empty()) return api(std::move(request));
    return answer_iot_data(api, guard, std::move(request));
  };
}

}  // namespace naru::broker
