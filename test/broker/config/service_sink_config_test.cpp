// test/broker/config/service_sink_config_test.cpp
//
// The sections of sinks to services: their addresses, and each error at its line.

#include <catch2/catch.hpp>

#include "broker/config/config_file.hpp"
#include "broker/sink/service/sink_service.hpp"

namespace naru::broker::service_sink_config_test {
namespace {

// The first of `lines` is line 4.
ConfigOutcome read(const std::string& kind, const std::string& lines) {
  return parse_config(
      {"a.conf", "stream reports\nsink " + kind + " m\nfrom reports\n" + lines + "\n"},
      [](const std::string&) { return std::vector<SourceFile>{}; });
}

struct FirstUrl final : HttpTransport {
  Bytes url;
  HttpReply perform(HttpCall call) override {
    if (url.empty()) url = call.url.text();
    return {};
  }
};

}  // namespace

TEST_CASE("OpenSearch Serverless has its own name in signatures", "[config][sink]") {
  const std::string name = GENERATE("es", "aoss");
  const auto outcome =
      read("opensearch", "index i\nregion r\nurl https://a.r." + name + ".amazonaws.com");
  REQUIRE(outcome.problems.empty());
  CHECK(make_service_of(outcome.config.sinks.at(0))->traits().signs_as == name);
}

TEST_CASE("A sink to AWS finds the endpoint of its region", "[config][sink]") {
  const auto [kind, lines, url] = GENERATE(table<std::string, std::string, std::string>({
      {"s3", "bucket b\nregion eu-west-1",
       "https://b.s3.eu-west-1.amazonaws.com/_naru-m%40reports"},
      {"s3", "bucket a.b\nprefix p\nregion cn-north-1",
       "https://s3.cn-north-1.amazonaws.com.cn/a.b/p/_naru-m%40reports"},
      {"s3", "bucket b\nendpoint http://[::1]:80/", "http://[::1]/b/_naru-m%40reports"},
      {"kinesis", "stream_name s\nregion us-east-1", "https://kinesis.us-east-1.amazonaws.com/"},
      {"firehose", "stream_name s\nregion us-east-1", "https://firehose.us-east-1.amazonaws.com/"},
      {"sqs", "queue_url https://sqs.r.amazonaws.com/1/q\nregion r",
       "https://sqs.r.amazonaws.com/"},
  }));
  const ConfigOutcome outcome = read(kind, lines);
  REQUIRE(outcome.problems.empty());
  FirstUrl http;
  const Cancellation cancellation;
  CHECK_FALSE(make_service_of(outcome.config.sinks.at(0))->test({http, cancellation}).has_value());
  CHECK(http.url == url);
}

TEST_CASE("An error in a sink to a service names its line and no secret", "[config][sink]") {
  const auto [kind, lines, line, hint] =
      GENERATE(table<std::string, std::string, unsigned, std::string>({
          {"http", "", 2, "has no 'url URL'"},
          {"http", "url ftp://h/SECRET", 4, "expected http://"},
          {"http", "url http://u:SECRET@h", 4, "user name or password"},
          {"http", "url http://h\nheader SECRET", 5, "a name and a value"},
          {"http", "url http://h\nheader Host SECRET", 5, "set by the sink"},
          {"http", "url http://h\nusername u\nheader Authorization SECRET", 2, "only one of"},
          {"http", "url http://h\ncafile /c", 4, "https://"},
          {"http", "url http://h\nbucket b", 5, "not an option of 'sink http'"},
          {"s3", "bucket b", 2, "has no 'region"},
          {"s3", "bucket s3://b/p\nregion r", 4, "plain name"},
          {"s3", "bucket b\nregion r\nprefix a/../b", 6, "relative path"},
          {"s3", "bucket b\nregion r/", 5, "such as ap-northeast-2"},
          {"s3", "bucket b\nregion r\naws_access_key_id k", 6, "set together"},
          {"s3", "bucket b\nregion r\nrotate_size 2G", 6, "1G at most"},
          {"s3", "bucket b\nregion r\nencryption kms", 6, "AES256"},
          {"s3", "bucket b\nregion r\nkms_key_id k", 6, "encryption aws:kms"},
          {"s3", "bucket b\nregion r\nformat parquet\ncolumns a\ncolumn_types b json", 8, "listed"},
          {"s3", "bucket b\nregion r\nformat parquet\ncolumns a\ncolumn_types a real", 8, "int64"},
          {"opensearch", "url http://h\nindex ${type}", 5, "begin with fixed text"},
          {"opensearch", "url http://h\nindex Fleet", 5, "lower case"},
          {"opensearch", "url http://h\nindex a\nindex_date %H:%M", 6, "fits an index name"},
          {"opensearch", "url http://h?key=SECRET\nindex a", 4, "query"},
          {"influxdb", "url http://h", 2, "has no 'database"},
          {"influxdb", "url http://h\ndatabase d\ntag car", 6, "a template"},
          {"influxdb", "url http://h\ndatabase d\ntime ${", 6, "has no '}'"},
          {"opentsdb", "url http://h\nfields username", 5, "only in rules"},
          {"postgres", "url postgresql://u:SECRET@h/d", 2, "has no 'table"},
          {"postgres", "url SECRET\ntable t", 4, "expected postgresql://"},
          {"postgres", "url postgresql://u:a@SECRET@h/d\ntable t", 4, "%40"},
          {"postgres", "url dbname=d\ntable t\ncolumns key", 6, "already has a column"},
          {"postgres",
           "url dbname=d\ntable t\ncolumns "
           "vehicle_powertrain_traction_battery_state_of_charge_current_energy",
           6, "63 bytes"},
          {"kinesis", "region r\nstream_name s\nbatch_records 501", 6, "500"},
          {"sqs", "queue_url https://h/1/q", 2, "has no 'region"},
      }));
  INFO(lines);
  const std::vector<Problem> problems = read(kind, lines).problems;
  REQUIRE(problems.size() == 1);
  CHECK(problems[0].line == line);
  INFO(problems[0].text);
  CHECK(problems[0].text.find(hint) != std::string::npos);
  CHECK(problems[0].text.find("SECRET") == std::string::npos);
}

}  // namespace naru::broker::service_sink_config_test
