// test/broker/sink/sink_format_test.cpp
//
// Goal: a line of a file says everything of its record and can be found again by its place; half a
// line is none. Method: tables of payloads, and every prefix of a line.

#include "broker/sink/sink_format.hpp"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

namespace naru::broker::sink_format_test {
namespace {

SinkRecord record_with(BytesView payload) {
  storage::MessageView view;
  view.topic = "report/x";
  view.sender = "car-7";
  view.payload = payload;
  view.stamp = {3, 4, 1'795'338'000'123};
  return {"D-1", 9, storage::Message::make(view)};
}

SinkFormat csv(const std::vector<Bytes>& columns) {
  return SinkFormat::make(SinkFormat::Kind::csv, columns).value();
}

}  // namespace

TEST_CASE("A record is one line of JSON, its payload as it was", "[sink]") {
  struct Row {
    BytesView payload, member;
  };
  const Row rows[] = {
      {R"({"a":1.50,"b":12345678901234567890123})",
       R"("payload":{"a":1.50,"b":12345678901234567890123}})"},
      {"{\"a\":\r\n1}", R"("payload":{"a":  1}})"},
      {"", R"("payload":""})"},
      {"a \"b\"\n", R"("payload":"a \"b\"\n"})"},
      {"{\"a\":", R"("payload":"{\"a\":"})"},
      {"\xff", R"("payload_base64":"/w=="})"},
      {BytesView{"1\0x", 3}, R"("payload":"1\u0000x"})"},
      {"\xef\xbb\xbf{}", "\"payload\":\"\xef\xbb\xbf{}\"}"},
  };
  for (const Row& row : rows) {
    INFO(row.payload);
    const Bytes line = SinkFormat{}.line_of({5, 101}, record_with(row.payload));
    CHECK(line.ends_with(Bytes{row.member} + "\n"));
    CHECK(line.find('\n') == line.size() - 1);
    const auto json = nlohmann::json::parse(line);
    CHECK(json.at("key") == "D-1");
    CHECK(json.at("sequence") == 9);
    CHECK(json.at("received_at") == 1'795'338'000'123);
  }
}

TEST_CASE("In CSV a payload is one cell, whatever is in it", "[sink]") {
  struct Row {
    BytesView payload, cells;
  };
  const Row rows[] = {
      {R"({"a":1})", R"("{""a"":1}",)"},
      {"{\"a\":\r\n1}", R"("{""a"":  1}",)"},
      {"12", "12,"},
      {"", R"("",)"},
      {"a\nb", "\"a\nb\","},
      {"\xff", ",/w=="},
      {BytesView{"a\0", 2}, ",YQA="},  // A zero would end the file where it is read again.
  };
  const SinkFormat format = csv({});
  CHECK(format.head().ends_with(",topic,payload,payload_base64\n"));
  for (const Row& row : rows) {
    INFO(row.payload);
    const Bytes line = format.line_of({5, 101}, record_with(row.payload));
    CHECK(line == "5,101,1,1,D-1,9,1795338000123,car-7,3,4,report/x," + Bytes{row.cells} + "\n");
  }
}

TEST_CASE("CSV marks strings that look like formulas, and no numbers", "[sink]") {
  struct Row {
    BytesView payload, safe, exact;
  };
  const Row rows[] = {
      {"=1+1", "'=1+1,", "=1+1,"},
      {"+1", "'+1,", "+1,"},
      {"-A1", "'-A1,", "-A1,"},
      {"@SUM(1;1)", R"x("'@SUM(1;1)",)x", "@SUM(1;1),"},
      {" =1", R"("' =1",)", R"(" =1",)"},
      {"\t=1", "\"'\t=1\",", "\t=1,"},
      {"\uff1d1", "'\uff1d1,", "\uff1d1,"},
      {"a;=1", R"("a;=1",)", "a;=1,"},
      {"a-b", "a-b,", "a-b,"},
      {"-1.50e+3", "-1.50e+3,", "-1.50e+3,"},
      {"-1e999", "-1e999,", "-1e999,"},
      {"\xf8", ",'+A==", ",+A=="},
  };
  const SinkFormat exact = SinkFormat::make(SinkFormat::Kind::csv, {}, CsvText::exact).value();
  for (const Row& row : rows) {
    INFO(row.payload);
    const SinkRecord record = record_with(row.payload);
    CHECK(csv({}).line_of({5, 101}, record).ends_with("/x," + Bytes{row.safe} + "\n"));
    CHECK(exact.line_of({5, 101}, record).ends_with("/x," + Bytes{row.exact} + "\n"));
  }
}

TEST_CASE("A payload with a number beyond a double is embedded as JSON", "[sink]") {
  CHECK(SinkFormat{}.line_of({5, 101}, record_with("[1e999]")).ends_with("\"payload\":[1e999]}\n"));
}

TEST_CASE("Columns of CSV are expressions, and what does not fit stays whole", "[sink]") {
  struct Row {
    BytesView payload, cells;
  };
  const Row rows[] = {
      {R"({"speed":1.50,"at":{"lat":"37,5"}})", R"(1.50,"37,5",3,,)"},
      {R"({"speed":2,"at":[1,2]})", "2,,4,,"},
      {R"({"at":{"lat":""}})", R"(,"",,,)"},
      {R"({"speed":"fast"})", R"(,,,"{""speed"":""fast""}",)"},
      {"none", ",,,none,"},
  };
  const SinkFormat format = csv({"speed, at.lat as lat", "speed * 2 as twice"});
  CHECK(format.head().ends_with(",topic,speed,lat,twice,payload,payload_base64\n"));
  for (const Row& row : rows) {
    INFO(row.payload);
    const Bytes line = format.line_of({5, 101}, record_with(row.payload));
    CHECK(line.substr(line.find("report/x,") + 9) == Bytes{row.cells} + "\n");
  }
  CHECK(SinkFormat::fault_in_columns("speed, *").has_value());
  CHECK(SinkFormat::fault_in_columns("*").has_value());
  CHECK(SinkFormat::fault_in_columns("lookup('a') as a").has_value());
  CHECK_FALSE(SinkFormat::fault_in_columns("speed, topic[1] as car").has_value());
  for (const BytesView own : {"lane", "sequence", "topic", "payload_base64"}) {
    CAPTURE(own);
    const auto fault = SinkFormat::fault_in_columns("speed, " + Bytes{own});
    REQUIRE(fault.has_value());
    CHECK(fault->at == 7);
    CHECK_FALSE(SinkFormat::fault_in_columns(Bytes{own} + " as other").has_value());
  }
}

TEST_CASE("A line says its place, and a prefix of one says it or nothing", "[sink]") {
  const SinkFormat format = GENERATE(SinkFormat{}, csv({}));
  SinkRecord record = record_with("{}");
  record.part = GENERATE(1u, 60u);
  record.parts = 60;
  const Bytes line = format.line_of({255, 101}, record);
  const auto whole = format.place_of(line);
  REQUIRE(whole.has_value());
  CHECK(whole->place == SinkPlace{255, 101});
  CHECK(whole->is_last == (record.part == 60));
  for (std::size_t size = 0; size < line.size(); ++size) {
    const auto part = format.place_of(BytesView{line}.substr(0, size));
    if (part) CHECK(part->place == whole->place);
  }
  for (const BytesView other :
       {R"({"lane":256,"offset":1,)", R"({"lane":-1,"offset":1,)",
        R"({"lane":1,"offset":99999999999999999999,)", "256,1,1,1,", "1,99999999999999999999,1,1,",
        "1,1,1,", "lane,offset,part,parts,"}) {
    CHECK_FALSE(format.place_of(other).has_value());
  }
}

}  // namespace naru::broker::sink_format_test
