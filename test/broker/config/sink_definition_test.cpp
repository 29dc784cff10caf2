// test/broker/config/sink_definition_test.cpp
//
// Goal: a sink of the API stays within the file's grants. Nothing here opens a connection.
#include "broker/config/sink_definition.hpp"

#include <catch2/catch.hpp>

namespace naru::broker {
namespace {

// Returns the error, or an empty string.
std::string refusal_of(const std::string& host_line, const std::string& kind,
                       DefinedOptions options) {
  options.insert(options.end(), {{"kind", kind}, {"from", "reports"}});
  const auto sink = complete_defined_sink(outline_defined_sink("s", options).value(), options,
                                          {{host_line}, {"key s3cret"}});
  return sink ? "" : sink.error().text;
}

TEST_CASE("a defined sink's URL must name a granted host and port") {
  for (const char* const url : {"https://a.fleet.test/x", "https://A.Fleet.test:443"})
    CHECK(refusal_of("*.fleet.test:443", "http", {{"url", url}}).empty());
  CHECK(refusal_of("[::1]:80", "http", {{"url", "http://[::1]/"}}).empty());
  for (const char* const url :
       {"http://a.fleet.test", "https://a.fleet.test:444", "https://fleet.test",
        "https://afleet.test", "https://a.b.fleet.test", "https://a.fleet.test.other.test",
        "https://a.fleet.test@other.test", "https://other.test#a.fleet.test",
        "https://other\\a.fleet.test", "https://other%2fa.fleet.test", "ftp://a.fleet.test:443"}) {
    INFO(url);
    CHECK_FALSE(refusal_of("*.fleet.test:443", "http", {{"url", url}}).empty());
  }
}

TEST_CASE("a defined sink's implied AWS host and the node's credentials need a grant") {
  const std::string host = "lake.s3.eu-west-1.amazonaws.com:443", line = host + " aws=node";
  const DefinedOptions lake{{"bucket", "lake"}, {"region", "eu-west-1"}};
  CHECK(refusal_of(line, "s3", lake).empty());
  CHECK(refusal_of(host, "s3", lake).ends_with(line + "'"));
  CHECK(refusal_of(line, "s3", {{"bucket", "a.b"}, lake[1]})
            .ends_with(" s3.eu-west-1.amazonaws.com:443 aws=node'"));
  CHECK(refusal_of(line, "firehose", {{"stream_name", "s"}, lake[1]})
            .ends_with(" firehose.eu-west-1.amazonaws.com:443 aws=node'"));
  CHECK(refusal_of("k.test:9092", "kafka",
                   {{"brokers", "k.test"},
                    {"topic", "t"},
                    {"tls", "true"},
                    {"sasl_mechanism", "aws_msk_iam"},
                    lake[1]})
            .ends_with("aws=node'"));
}

TEST_CASE("a defined sink's connection string has one host and no other parameter") {
  const auto refusal = [](const std::string& rest) {
    return refusal_of(
        "*.db.test:5432 secret=key", "postgres",
        {{"url", "postgresql://" + rest}, {"password", "${secret:key}"}, {"table", "t"}});
  };
  CHECK(refusal("u@a.db.test/d?sslmode=require").empty());
  for (const char* const rest :
       {"u@other,a.db.test/d", "u@%2Fa.db.test/d", "u:p@a.db.test/d", "a.db.test/d", "u@/d",
        "u@a.db.test/d?host=other.test", "u@a.db.test/d?port=1", "u@a.db.test/d?hostaddr=::1",
        "u@a.db.test/d?service=s", "u@a.db.test/d?passfile=f", "u@a.db.test/d?sslkey=f",
        "u@a.db.test/d?sslmode=verify-full"}) {
    INFO(rest);
    CHECK_FALSE(refusal(rest).empty());
  }
}

TEST_CASE("each option that a definition cannot set names a local resource") {
  std::set<std::string_view> withheld;
  for (const SinkKindRow& kind : sink_kinds()) {
    if (kind.kind == SinkKind::file) continue;
    const std::vector<SinkOptionRow> definable = definable_options(kind);
    for (const SinkOptionRow& row : kind.options) {
      if (find_option(definable, row.spec.key) == nullptr) withheld.insert(row.spec.key);
    }
  }
  CHECK(withheld == std::set<std::string_view>{"aws_metadata_url", "aws_profile", "aws_sts_url",
                                               "cafile", "certfile", "keyfile", "sasl_token_file"});
}

TEST_CASE("wrong sink grants are reported without their secrets") {
  for (const char* const line :
       {"a.test", "*:443", "a*.test:1", "a.test:1 key", "a.test:1 secret="})
    CHECK_FALSE(parse_host_grant(line).has_value());
  const auto faults = faults_of_sink_secrets({{}, {"s3cret", "a s3cret", "a s3cret"}});
  REQUIRE(faults.size() == 2);
  CHECK((faults[0] + faults[1]).find("s3cret") == std::string::npos);
}

}  // namespace
}  // namespace naru::broker
