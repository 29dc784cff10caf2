// broker/api/json_body.cpp
#include "broker/api/json_body.hpp"

#include <nlohmann/json.hpp>

#include "broker/net/http/json_text.hpp"
#include "broker/net/http/reply.hpp"
#include "broker/text/json/device_json.hpp"
#include "broker/text/json/json_fault.hpp"
#include "broker/text/utf8.hpp"

namespace naru::broker {

std::optional<HttpResponse> check_json_body(const RouteRow& row, Bytes& body) {
  if (row.operation.request.empty() || row.operation.request == "csv" || body.empty())
    return std::nullopt;
  constexpr BytesView utf8_mark = "\xef\xbb\xbf";
  if (body.starts_with(utf8_mark)) body.erase(0, utf8_mark.size());
  const std::optional<Bytes> fault = describe_json_fault(body);
  // parse_json() also accepts a document that ends with a zero byte.
  if (!fault || parse_json(body)) return std::nullopt;
  // A shadow accepts firmware's JSON, and has a status of its own for other encodings.
  if (row.policy.takes_device_json && (!is_utf8(body) || repair_device_json(body))) {
    return std::nullopt;
  }
  return refuse(400, "the body is not a valid JSON object: " + *fault);
}

}  // namespace naru::broker
