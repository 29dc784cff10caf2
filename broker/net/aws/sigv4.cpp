// broker/net/aws/sigv4.cpp
#include "broker/net/aws/sigv4.hpp"

#include <algorithm>
#include <map>

#include "broker/text/ascii_case.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/format_utc.hpp"
#include "broker/text/hex.hpp"
#include "broker/text/percent.hpp"
#include "broker/text/take_until.hpp"
#include "broker/text/time_text.hpp"
#include "storage/base/base64.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {
namespace {

constexpr BytesView sigv4_algorithm = "AWS4-HMAC-SHA256";

Bytes amz_date(WallMillis now) { return format_utc("%Y%m%dT%H%M%SZ", now); }

Bytes credential_scope(const AwsScope& scope) {
  Bytes text = format_utc("%Y%m%d/", scope.now);
  return text.append(scope.region).append("/").append(scope.service).append("/aws4_request");
}

Bytes canonical_query(BytesView query) {
  std::vector<std::pair<BytesView, BytesView>> parameters;
  while (!query.empty()) {
    BytesView value = take_until(query, '&');
    const BytesView name = take_until(value, '=');
    parameters.emplace_back(name, value);
  }
  std::ranges::sort(parameters);
  Bytes text;
  for (const auto& [name, value] : parameters) {
    text.append(text.empty() ? "" : "&").append(name).append("=").append(value);
  }
  return text;
}

// Trims the value, and makes one space of each run of blanks.
Bytes canonical_value(BytesView value) {
  Bytes text;
  for (const char c : trim(value)) {
    if (c != ' ' && c != '\t') {
      text.push_back(c);
    } else if (!text.ends_with(' ')) {
      text.push_back(' ');
    }
  }
  return text;
}

struct Sigv4Signature {
  Bytes signed_headers, hex;
};

Sigv4Signature compute_sigv4(const HttpCall& call, BytesView body_hash,
                             const AwsCredentials& credentials, const AwsScope& scope) {
  std::map<Bytes, Bytes> headers;
  for (const auto& [name, value] : call.headers) {
    const auto [header, is_new] = headers.try_emplace(ascii_lower(name));
    header->second.append(is_new ? "" : ",").append(canonical_value(value));
  }
  // The path is encoded already. Every service except S3 signs it encoded once more.
  const Bytes path = scope.service == "s3" ? call.url.path : percent_encode(call.url.path, "/");
  Bytes request = Bytes{call.method} + '\n' + path + '\n' + canonical_query(call.url.query) + '\n';
  Bytes names;
  for (const auto& [name, value] : headers) {
    request.append(name).append(":").append(value).append("\n");
    names.append(names.empty() ? "" : ";").append(name);
  }
  request.append("\n").append(names).append("\n").append(body_hash);

  const Bytes scope_text = credential_scope(scope);
  Bytes key = "AWS4" + credentials.secret;
  for (BytesView rest = scope_text; !rest.empty();) key = hmac_sha256(key, take_until(rest, '/'));
  const Bytes signed_text = Bytes{sigv4_algorithm} + '\n' + amz_date(scope.now) + '\n' +
                            scope_text + '\n' + encode_hex(sha256(request));
  return {std::move(names), encode_hex(hmac_sha256(key, signed_text))};
}

}  // namespace

void sign_request(HttpCall& call, const AwsCredentials& credentials, const AwsScope& scope) {
  const Bytes body_hash = encode_hex(sha256(call.body));
  call.headers.emplace_back("Host", call.url.authority);
  call.headers.emplace_back("X-Amz-Date", amz_date(scope.now));
  if (scope.service == "s3" || scope.service == "aoss") {
    call.headers.emplace_back("X-Amz-Content-SHA256", body_hash);
  }
  if (!credentials.token.empty()) {
    call.headers.emplace_back("X-Amz-Security-Token", credentials.token);
  }
  const Sigv4Signature signature = compute_sigv4(call, body_hash, credentials, scope);
  call.headers.emplace_back(
      "Authorization", Bytes{sigv4_algorithm} + " Credential=" + credentials.key_id + '/' +
                           credential_scope(scope) + ", SignedHeaders=" + signature.signed_headers +
                           ", Signature=" + signature.hex);
}

std::optional<Sigv4Claim> parse_sigv4_claim(BytesView authorization) {
  if (take_until(authorization, ' ') != sigv4_algorithm) return std::nullopt;
  Sigv4Claim claim;
  while (!authorization.empty()) {
    BytesView value = trim(take_until(authorization, ','));
    const BytesView name = take_until(value, '=');
    if (name == "SignedHeaders") claim.signed_headers = value;
    if (name == "Signature") claim.signature = value;
    if (name != "Credential") continue;
    claim.key_id = take_until(value, '/');
    take_until(value, '/');  // The day follows from X-Amz-Date.
    claim.region = take_until(value, '/');
    claim.service = take_until(value, '/');
  }
  const bool is_whole =
      !claim.service.empty() && !claim.signed_headers.empty() && !claim.signature.empty();
  return is_whole ? std::optional{std::move(claim)} : std::nullopt;
}

Result<void> verify_sigv4(HttpCall call, const Sigv4Claim& claim, const Bytes& secret,
                          WallMillis now) {
  constexpr std::int64_t skew_ms_max = 900'000;
  const Bytes listed = ';' + claim.signed_headers + ';';
  for (auto& header : call.headers) header.first = ascii_lower(header.first);
  std::erase_if(call.headers, [&](const auto& header) {
    return listed.find(';' + header.first + ';') == Bytes::npos;
  });
  const HttpReply covered{0, {}, {}, call.headers};
  const auto signed_at = parse_time_text(covered.header("x-amz-date"));
  if (!signed_at || covered.header("host").empty()) {
    return Error{Errc::refused, "the signature must cover the headers Host and X-Amz-Date"};
  }
  if (std::abs(*signed_at - static_cast<std::int64_t>(now)) > skew_ms_max) {
    return Error{Errc::refused, "the signature is more than 15 minutes off; check the clock"};
  }
  const AwsScope scope{claim.region, claim.service, static_cast<WallMillis>(*signed_at)};
  const Bytes body_hash = encode_hex(sha256(call.body));
  if (is_same(compute_sigv4(call, body_hash, {claim.key_id, secret}, scope).hex, claim.signature))
    return {};
  return Error{Errc::refused, "the signature does not match; check the secret access key"};
}

Bytes presign_url(BytesView method, HttpUrl url, const AwsCredentials& credentials,
                  const AwsScope& scope, Seconds lifetime) {
  HttpCall call{method, std::move(url)};
  call.headers.emplace_back("Host", call.url.authority);
  const auto add = [&query = call.url.query](BytesView name, BytesView value) {
    query.append(query.empty() ? "" : "&").append(name).append("=").append(percent_encode(value));
  };
  add("X-Amz-Algorithm", sigv4_algorithm);
  add("X-Amz-Credential", credentials.key_id + '/' + credential_scope(scope));
  add("X-Amz-Date", amz_date(scope.now));
  add("X-Amz-Expires", std::to_string(lifetime.count()));
  add("X-Amz-SignedHeaders", "host");
  if (!credentials.token.empty()) add("X-Amz-Security-Token", credentials.token);
  const Bytes body_hash = scope.service == "s3" ? "UNSIGNED-PAYLOAD" : encode_hex(sha256({}));
  add("X-Amz-Signature", compute_sigv4(call, body_hash, credentials, scope).hex);
  return call.url.text();
}

// The token is a presigned URL that nobody fetches.
Bytes make_msk_token(const AwsCredentials& credentials, BytesView region, WallMillis now) {
  const Bytes host = "kafka." + Bytes{region} + ".amazonaws.com";
  const Bytes url = presign_url("GET", {"https", host, host, "/", "Action=kafka-cluster%3AConnect"},
                                credentials, {region, "kafka-cluster", now}, msk_token_lifetime);
  return encode_base64url(url + "&User-Agent=naru");
}

}  // namespace naru::broker
