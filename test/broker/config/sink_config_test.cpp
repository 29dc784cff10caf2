// test/broker/config/sink_config_test.cpp
//
// Goal: a sink's section becomes what its target is told, and what is wrong is said at its line.
// Method: short files.

#include "broker/config/sink_config.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

#include "broker/config/config_file.hpp"

namespace naru::broker::sink_config_test {
namespace {

const ReadDirectory no_directories = [](const std::string&) -> Result<std::vector<SourceFile>> {
  return std::vector<SourceFile>{};
};

ConfigOutcome read(const std::string& sink) {
  return parse_config({"a.conf", "stream reports\n" + sink}, no_directories);
}

std::string value_of(const SinkConfig& sink, std::string_view key) {
  for (const auto& [name, value] : kafka_properties(sink)) {
    if (name == key) return value;
  }
  return "-";
}

}  // namespace

TEST_CASE("A sink's section is what Kafka's client is told", "[config][sink]") {
  const ConfigOutcome outcome = read(
      "sink kafka main\nfrom reports\nbrokers a b:1 [::1]:2\ntopic x-${type}\ncompression zstd\n"
      "tls true\nsasl_mechanism scram-sha-512\nsasl_username u\nsasl_password p\n");
  REQUIRE(outcome.problems.empty());
  const SinkConfig& sink = outcome.config.sinks.at(0);
  CHECK(sink.name == "main");
  CHECK(value_of(sink, "bootstrap.servers") == "a:9092,b:1,[::1]:2");
  CHECK(value_of(sink, "compression.codec") == "zstd");
  CHECK(value_of(sink, "security.protocol") == "sasl_ssl");
  CHECK(value_of(sink, "sasl.mechanism") == "SCRAM-SHA-512");
  CHECK(value_of(sink, "sasl.password") == "p");
  CHECK(value_of(sink, "ssl.ca.location") == "-");
}

TEST_CASE("A dumped sink reads back as the same", "[config][sink]") {
  const ConfigOutcome first = read(
      "sink file f\nfrom reports\ndirectory /x\ncompression gzip\nrotate_after 2m\n"
      "sink kafka k\nfrom reports\nbrokers b\ntopic t\nmissing_topic dead_letter\n"
      "header a ${b}\nheader c d\n");
  REQUIRE(first.problems.empty());
  const ConfigOutcome again = parse_config({"b.conf", dump(first.config)}, no_directories);
  CHECK(again.config.sinks == first.config.sinks);
}

TEST_CASE("What is wrong with a sink is said at its line", "[config][sink]") {
  struct Row {
    std::string text;
    unsigned line;
    std::string hint;
  };
  const Row rows[] = {
      {"sink kafka m\nfrom reports\ntopic t\n", 2, "has no 'brokers"},
      {"sink kafka m\nfrom reports\nbrokers b\n", 2, "has no 'topic"},
      {"sink kafka m\nbrokers b\ntopic t\n", 2, "has no 'from"},
      {"sink kafka m\nfrom nothing\nbrokers b\ntopic t\n", 2, "which is not a defined stream"},
      {"sink kafka m\nfrom reports\nbrokers b:x\ntopic t\n", 4, "HOST:PORT"},
      {"sink kafka m\nfrom reports\nbrokers b\ntopic ${\n", 5, "has no '}'"},
      {"sink kafka m\nfrom reports\nbrokers b\ntopic t\nheader part 1\n", 6,
       "every record already has"},
      {"sink kafka m\nfrom reports\nbrokers b\ntopic t\nheader a ${lookup('x')}\n", 6,
       "only in rules"},
      {"sink kafka m\nfrom reports\nbrokers b\ntopic t\nheader a ${username}\n", 6,
       "username is available only in"},
      {"sink kafka m\nfrom reports\nbrokers b\ntopic t-${property('message_expiry_interval')}\n", 5,
       "message_expiry_interval is available only in rules"},
      {"sink kafka m\nfrom reports\nbrokers b\ntopic t\ncafile /c\n", 6, "tls true"},
      {"sink kafka m\nfrom reports\nbrokers b\ntopic t\nsasl_password p\n", 6, "sasl_username"},
      {"sink kafka m\nfrom reports\nbrokers b\ntopic t\nsasl_mechanism oauthbearer\n", 6,
       "sasl_token_file"},
      {"sink kafka m\nfrom reports\nbrokers b\ntopic t\nsasl_token_file /t\n", 6, "oauthbearer"},
      {"sink kafka\n", 2, "needs a name"},
      {"sink file m\nfrom reports\n", 2, "has no 'directory"},
      {"sink file m\nfrom reports\ndirectory /x\npartition ../%Y\n", 5, "inside the directory"},
      {"sink file m\nfrom reports\ndirectory /x\nbrokers b\n", 5, "below a line 'sink kafka"},
      {"sink file m\nfrom reports\ndirectory /x\ncolumn_types a int64\n", 5, "format parquet"},
      {"sink kafka m\nfrom reports\nbrokers b\ntopic t\nsasl_mechanism aws_msk_iam\n", 6, "region"},
      {"sink kafka m\nfrom reports\nbrokers b\ntopic t\nregion r\n", 6, "aws_msk_iam"},
  };
  for (const Row& row : rows) {
    INFO(row.text);
    const ConfigOutcome outcome = read(row.text);
    CHECK(std::ranges::any_of(outcome.problems, [&](const Problem& each) {
      return each.line == row.line && each.text.find(row.hint) != std::string::npos;
    }));
  }
}

}  // namespace naru::broker::sink_config_test
