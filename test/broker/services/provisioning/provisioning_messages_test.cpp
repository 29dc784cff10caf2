#include "broker/services/provisioning/provisioning_messages.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::provisioning_messages_test {

TEST_CASE("an ownership token is valid for an hour, with its secret and its credential") {
  constexpr WallMillis made = 1'000, hour = 3'600'000;
  const Bytes token = seal_ownership("secret", "claim", {"id", "key", made, 9 * hour});
  const auto opened = open_ownership("secret", "claim", token, made + hour - 1);
  REQUIRE(opened);
  CHECK(opened->id == "id");
  CHECK(opened->expires_at == 9 * hour);
  CHECK_FALSE(open_ownership("secret", "claim", token, made + hour));
  CHECK_FALSE(open_ownership("another", "claim", token, made));
  CHECK_FALSE(open_ownership("secret", "another", token, made));
  for (std::size_t at = 0; at < token.size(); ++at) {
    CHECK_FALSE(open_ownership("secret", "claim", Bytes{token}.erase(at, 1), made));
  }
}

TEST_CASE("a failure of the broker has the error code InternalFailure") {
  CHECK(reject_provisioning("$aws/certificates/create/json", {503, "later"}).payload ==
        R"({"statusCode":503,"errorCode":"InternalFailure","errorMessage":"later"})");
}

}  // namespace naru::broker::provisioning_messages_test
