// test/broker/sink/odd_fields_test.cpp
//
// Goal: only the fields of a lone odd device leave a payload, and the original stays in the line.

#include "broker/sink/odd_fields.hpp"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include "broker/sink/sink_format.hpp"

namespace naru::broker::odd_fields_test {
namespace {

using Lines = std::vector<Bytes>;

Bytes line(const Bytes& key, BytesView payload) {
  storage::MessageView view;
  view.topic = R"(a,"payload":)";
  view.payload = payload;
  Bytes text = SinkFormat{}.line_of({1, 2}, {key, 3, storage::Message::make(view)});
  text.pop_back();
  return text;
}

Lines with_fleet(Lines lines) {
  for (const char* key : {"a", "b", "c"}) {
    lines.push_back(line(key, R"({"speed": 1, "at": [{"lat": 2}], "name": "x"})"));
  }
  return lines;
}

Lines screen(OddFields& fields, Lines lines) {
  fields.begin_file();
  for (const Bytes& each : lines) fields.count(each);
  if (!fields.decide()) return lines;
  for (Bytes& each : lines) {
    fields.append_screened(each, std::exchange(each, {}));
    each.pop_back();
  }
  return lines;
}

TEST_CASE("an odd field moves to payload_text", "[connector]") {
  const auto [payload, kept] = GENERATE(table<Bytes, Bytes>({
      {R"( {"Speed": 5, "n": 1.50} )", R"({"n":1.50})"},
      {R"({"speed":5,"\u0053peed":6})", R"({"speed":5})"},
      {R"({"speed":5,"speed":6})", R"({"speed":6})"},
      {R"({"at":[{"Lat":1},{"lat":2},[]]})", R"({"at":[{},{"lat":2},[]]})"},
      {R"({"":1})", "{}"},
      {R"({"speed":"n/a","name":"n/a"})", R"({"name":"n/a"})"},
      {R"({"speed":)", "null"},
  }));
  OddFields fields;
  const Lines lines = screen(fields, with_fleet({line("odd", payload)}));
  CHECK_THAT(lines[0], Catch::Contains(R"("payload":)" + kept + ','));
  CHECK(nlohmann::json::parse(lines[0]).at("payload_text") == payload);
  CHECK(lines == with_fleet({lines[0]}));
  CHECK(screen(fields, lines) == lines);
  CHECK(screen(fields, {line("odd", payload)}) == Lines{lines[0]});  // Alone in a later file.
}

TEST_CASE("ordinary payloads have no odd fields", "[connector]") {
  for (const Lines& lines : {
           with_fleet({line("x", R"({"Speed":1})"), line("y", R"({"Speed":1})")}),
           with_fleet({line("x", R"({"Lat": 1, "speed": "fast", "more": {"Speed": null}})")}),
           with_fleet({line("x", "offline"), line("y", "21.5"), line("z", "\xff")}),
           Lines(20, line("x", R"({"t":1,"T":2})")),
           Lines{line("x", R"({"id":1})"), line("y", R"({"ID":1})")},
       }) {
    OddFields fields;
    CHECK(screen(fields, lines) == lines);
  }
}

TEST_CASE("a rare spelling is odd in a stream of one key", "[connector]") {
  Lines lines(9, line("a", R"({"speed":1})"));
  lines.push_back(line("a", R"({"Speed":1})"));
  OddFields fields;
  CHECK_THAT(screen(fields, lines).back(), Catch::Contains(R"("payload":{},)"));
}

TEST_CASE("a flood of names does not disable the check of later files", "[connector]") {
  nlohmann::json flood;
  for (std::size_t i = 0; i < OddFields::fields_max; ++i) flood[std::to_string(i)] = 1;
  OddFields fields;
  screen(fields, {line("flood", flood.dump())});
  CHECK_THAT(screen(fields, with_fleet({line("odd", R"({"Speed":1})")}))[0],
             Catch::Contains(R"("payload":{},)"));
}

}  // namespace
}  // namespace naru::broker::odd_fields_test
