// Tests which bodies of a 200 response deny access.

#include "broker/auth/service_response.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::service_response_test {

TEST_CASE("An explicit denial in a response body denies", "[auth]") {
  for (const BytesView body : {R"({"result":"deny"})",
                               R"( { "is_superuser": false, "Result": "DENY" } )",
                               R"({"result":"d\u0065ny"})",
                               R"({"result":"deny","result":"allow"})",
                               R"({"result":"ignore"})",
                               R"({"result":"next"})",
                               R"({"result":false})",
                               R"({"result":{"error":"not_allowed"}})",
                               R"({"Ok":false,"Error":"x"})",
                               R"({"allow":false})",
                               R"({"allowed":false})",
                               "\xef\xbb\xbf{\"result\":\"deny\"}",
                               "{\"result\":\"deny\",\"why\":\"\xe9\"}",
                               "deny",
                               "deny\r\n",
                               "Denied: no such user",
                               R"("deny")",
                               "ignore",
                               "false",
                               R"({"error":"bad password"})",
                               R"({"Error":{"code":1}})",
                               R"({"errors":["x"]})",
                               R"({"error":true})",
                               "{\"error\":\"\xe9\"}"}) {
    CAPTURE(body);
    CHECK(read_body_verdict(body, false) == BodyVerdict::denial);
  }
}

TEST_CASE("Any other response body does not deny", "[auth]") {
  for (const BytesView body :
       {"", " ", "{}", "{", "OK", "true", "allow administrator", "denying", R"({"result":"allow"})",
        R"({"result":"ok"})", R"({"result":{"error":null}})", R"({"ok":true,"error":""})",
        R"({"result":"allow","is_superuser":false,"acl":[{"permission":"deny"}]})",
        R"({"user":{"result":"deny"}})", R"({"error":0,"errors":[ ],"Error":{}})",
        R"({"note":"<html>"})"}) {
    CAPTURE(body);
    CHECK(read_body_verdict(body, false) == BodyVerdict::no_denial);
  }
}

TEST_CASE("A truncated JSON object has no verdict", "[auth]") {
  CHECK(read_body_verdict(R"({"result":"allow","a":")", true) == BodyVerdict::unknown);
}

TEST_CASE("An HTML page is no decision", "[auth]") {
  for (const BytesView body :
       {"<html>", "\n<!DOCTYPE html>", "<h1>Back soon</h1>", "Warning <HTML>"}) {
    CAPTURE(body);
    CHECK(read_body_verdict(body, false) == BodyVerdict::page);
    CHECK(read_body_verdict(body, true) == BodyVerdict::page);
  }
}

}  // namespace naru::broker::service_response_test
