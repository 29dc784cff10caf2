// broker/net/aws/sigv4.hpp
//
// AWS Signature Version 4. libcurl 7.88 signs wrongly, for example any path with a '=' in it.
//
// No IO. Any thread.
#pragma once

#include "broker/net/http_client/http_transport.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

struct AwsCredentials {
  Bytes key_id, secret;
  Bytes token{};              // Of temporary credentials.
  WallMillis expires_at = 0;  // 0: unknown or never.
};

struct AwsScope {
  BytesView region, service;
  WallMillis now = 0;
};

// Adds the headers Host, X-Amz-Date and Authorization, and those for the token and the body's hash.
// All headers of the call are signed. REQUIRES: each query parameter is encoded as by
// percent_encode().
void sign_request(HttpCall& call, const AwsCredentials& credentials, const AwsScope& scope);

inline constexpr Seconds msk_token_lifetime{900};
// Returns the OAUTHBEARER token of Amazon MSK's IAM access control.
Bytes make_msk_token(const AwsCredentials& credentials, BytesView region, WallMillis now);

}  // namespace naru::broker
