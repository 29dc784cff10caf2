// test/broker/auth/openid_test.cpp
#include "broker/auth/openid.hpp"

#include <catch2/catch.hpp>

#include "broker/auth/token.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker::openid_test {
namespace {

Bytes discovery(BytesView authorization_endpoint) {
  return R"({"issuer":"https://id","token_endpoint":"https://id/t","jwks_uri":"https://id/k",)"
         R"("authorization_endpoint":")" +
         Bytes{authorization_endpoint} + "\"}";
}

Bytes token_with(BytesView claims) {
  return encode_base64url(R"({"alg":"RS256"})") + '.' + encode_base64url(claims) + ".cw";
}

TEST_CASE("openid: a discovery document must be the issuer's, and lead only to https") {
  CHECK(parse_provider_metadata(discovery("https://id/a"), "https://id").has_value());
  CHECK_THAT(parse_provider_metadata(discovery("https://id/a"), "https://id/").error().text,
             Catch::Contains("calls itself 'https://id'"));
  for (const BytesView endpoint : {"javascript:alert(1)", "http://id/a", ""})
    CHECK_FALSE(parse_provider_metadata(discovery(endpoint), "https://id").has_value());
}

TEST_CASE("openid: only the provider's own refusal ends a login") {
  CHECK(parse_token_response(400, R"({"error":"invalid_grant"})").error().code == Errc::refused);
  CHECK(parse_token_response(403, R"({"error":"invalid_grant"})").error().code == Errc::refused);
  CHECK(parse_token_response(400, "<html>").error().code == Errc::unavailable);
  CHECK(parse_token_response(503, R"({"error":"busy"})").error().code == Errc::unavailable);
}

TEST_CASE("openid: an ID token needs the client's audience and the login's nonce") {
  const auto passes = [](BytesView claims) {
    return find_id_token_fault(token_with(claims), "naru", "n1") == nullptr;
  };
  CHECK(passes(R"({"aud":"naru","nonce":"n1"})"));
  CHECK(passes(R"({"aud":["other","naru"],"nonce":"n1"})"));
  CHECK_FALSE(passes(R"({"aud":"other","azp":"naru","nonce":"n1"})"));
  CHECK_FALSE(passes(R"({"aud":{"a":"naru"},"nonce":"n1"})"));
  CHECK_FALSE(passes(R"({"aud":"naru","nonce":"n2"})"));
  CHECK_FALSE(passes(R"({"aud":"naru"})"));
}

TEST_CASE("openid: the tokens of the staff's client pass only the staff's rule") {
  const auto [members, is_of_staff] = GENERATE(table<Bytes, bool>({
      {R"("iss":"https://id","aud":"naru")", true},
      {R"("iss":"https://id","aud":"account","azp":"naru")", true},
      {R"("iss":"https://id","aud":"naru","azp":"backend")", false},
      {R"("iss":"https://other","aud":"naru")", false},
  }));
  const Bytes claims = R"({"sub":"u-1","email":"a@b","exp":2000,)" + members + '}';
  TokenRule rule{.issuer = "", .audience = "naru", .staff = {"https://id", "naru"}};
  TokenClaims found;
  CHECK((judge_claims(claims, rule, 1'000, found) == nullptr) == !is_of_staff);
  rule.is_for_staff = true;
  CHECK((judge_claims(claims, rule, 1'000, found) == nullptr) == is_of_staff);
  CHECK(found.user == (is_of_staff ? "a@b" : "u-1"));
}

}  // namespace
}  // namespace naru::broker::openid_test
