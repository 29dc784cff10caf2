// broker/auth/service_response.hpp
//
// Reads the body of a 200 response from auth_http_url or acl_http_url. Services written for other
// brokers answer 200 to every request, and put their decision in the body.
//
// Sans-IO; pure. Any thread. Linear in the body, which HttpCaller limits.
#pragma once

#include <cstdint>

#include "storage/base/bytes.hpp"

namespace naru::broker {

enum class BodyVerdict : std::uint8_t {
  no_denial,
  denial,
  page,     // HTML, such as the maintenance page of a proxy. The service has not decided.
  unknown,  // A truncated JSON object, whose missing part may hold a denial.
};

// `is_truncated`: `body` is only the start of the response's body.
// deploy/guide/security.md lists the forms of a denial.
BodyVerdict read_body_verdict(BytesView body, bool is_truncated);

}  // namespace naru::broker
