// test/broker/sink/kafka/kafka_token_test.cpp
//
// Goal: of a token Kafka's client hears whose it is and until when, and one that is of no use says
// why. Method: tokens made here.

#include "broker/sink/kafka/kafka_token.hpp"

#include <catch2/catch.hpp>

#include "storage/base/base64.hpp"

namespace naru::broker::kafka_token_test {

namespace {
std::string token_of(BytesView claims) { return "e30." + encode_base64url(claims) + ".c2ln"; }
}  // namespace

TEST_CASE("A token for Kafka says whose it is and when it ends", "[kafka]") {
  const KafkaToken token = parse_kafka_token(token_of(R"({"sub":"naru","exp":2000.5})"), 1'000'000);
  CHECK(token.fault.empty());
  CHECK(token.subject == "naru");
  CHECK(token.ends_at == 2'000'500);
  CHECK(token.text == token_of(R"({"sub":"naru","exp":2000.5})"));
}

TEST_CASE("A token without a known expiry goes to Kafka unchanged", "[kafka]") {
  const std::string text =
      GENERATE(std::string{"aHR0cHM6Ly9rYWZrYQ"}, std::string{"a.!.b"}, token_of("{}"),
               token_of("[1]"), token_of(R"({"exp":"soon","sub":7})"));
  const KafkaToken token = parse_kafka_token(text, 1'000'000);
  CHECK(token.fault.empty());
  CHECK(token.text == text);
  CHECK(token.subject == "naru");
  CHECK((token.ends_at - 1'000'000) * 4 / 5 == 10'000);
}

TEST_CASE("A token that expires in the far future is read again within a day", "[kafka]") {
  CHECK(parse_kafka_token(token_of(R"({"exp":1e300})"), 0).ends_at == 86'400'000);
}

TEST_CASE("A token that is of no use to Kafka says why", "[kafka]") {
  CHECK(parse_kafka_token("one\ntwo", 0).fault ==
        "it must be one line of printable ASCII characters");
  CHECK(parse_kafka_token(token_of(R"({"exp":1000})"), 1'000'000).fault == "it has expired");
  const std::string fault = read_kafka_token("/nowhere").fault;
  CHECK(fault == "the token in /nowhere: the file is unreadable or empty");
}

}  // namespace naru::broker::kafka_token_test
