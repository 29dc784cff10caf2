// broker/net/aws/sigv4.hpp
//
// AWS Signature Version 4. libcurl 7.88 signs wrongly, for example any path with a '=' in it.
//
// No IO. Any thread.
#pragma once

#include <optional>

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

// Returns the URL with which anybody can make this request, for `lifetime`.
Bytes presign_url(BytesView method, HttpUrl url, const AwsCredentials& credentials,
                  const AwsScope& scope, Seconds lifetime);

// What the Authorization header of a signed request says.
struct Sigv4Claim {
  Bytes key_id, region, service, signed_headers, signature;
};
// Returns nothing unless the header has the scheme and the three parts of Signature Version 4.
std::optional<Sigv4Claim> parse_sigv4_claim(BytesView authorization);
// `call` has all headers of the request. The signature must cover Host and X-Amz-Date, and that
// time must be within 15 minutes of `now`.
Result<void> verify_sigv4(HttpCall call, const Sigv4Claim& claim, const Bytes& secret,
                          WallMillis now);

inline constexpr Seconds msk_token_lifetime{900};
// Returns the OAUTHBEARER token of Amazon MSK's IAM access control.
Bytes make_msk_token(const AwsCredentials& credentials, BytesView region, WallMillis now);

}  // namespace naru::broker
