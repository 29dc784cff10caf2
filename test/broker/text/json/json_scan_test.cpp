// test/broker/text/json/json_scan_test.cpp
//
// Goal: a scan takes what is JSON and nothing else, and finds the fields that a path names. Method:
// tables of texts, each prefix of one, and nlohmann's opinion of all of them.

#include "broker/text/json/json_scan.hpp"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include "test/support/exact_buffer.hpp"

namespace naru::broker::json_scan_test {
namespace {

using Kind = JsonSpan::Kind;

JsonSpan find(BytesView text, const JsonPath& path) {
  JsonSpan found;
  REQUIRE(scan_json(text, {&path, 1}, {&found, 1}));
  return found;
}

constexpr BytesView whole =
    R"( {"a":[{"s":"in an array"},-2.5e+3],"o":{"x":"\u00e9\ud83d\ude97\n",)"
    R"("deep":{"y":1e3}},"s":"","n":null,"t":true,"é":0} )";

}  // namespace

TEST_CASE("Fields are found by names and places", "[json_scan]") {
  struct Row {
    JsonPath path;
    Kind kind;
    BytesView raw;
  };
  const Row rows[] = {
      {{"s"}, Kind::text, R"("")"},
      {{"o", "deep", "y"}, Kind::number, "1e3"},
      {{"o", "deep"}, Kind::object, R"({"y":1e3})"},
      {{"a", std::size_t{0}, "s"}, Kind::text, R"("in an array")"},
      {{"a", std::size_t{1}}, Kind::number, "-2.5e+3"},
      {{"a", std::size_t{2}}, Kind::missing, ""},
      {{"a", "s"}, Kind::missing, ""},
      {{"o", std::size_t{0}}, Kind::missing, ""},
      {{"s", "x"}, Kind::missing, ""},
      {{"n"}, Kind::null, "null"},
      {{"t"}, Kind::boolean, "true"},
      {{"é"}, Kind::number, "0"},
      {{"z"}, Kind::missing, ""},
      {{}, Kind::object, whole.substr(1, whole.size() - 2)},
  };
  std::vector<JsonPath> paths;
  for (const Row& row : rows) paths.push_back(row.path);
  std::vector<JsonSpan> found(paths.size());
  REQUIRE(scan_json(whole, paths, found));
  for (std::size_t i = 0; i < found.size(); ++i) {
    INFO(i);
    CHECK(found[i].kind == rows[i].kind);
    CHECK(found[i].raw == rows[i].raw);
  }
}

TEST_CASE("Of a name that repeats the last counts", "[json_scan]") {
  CHECK(find(R"({"n":-3,"n":4})", {"n"}).raw == "4");
  CHECK(find(R"({"a":{"b":1},"a":2})", {"a", "b"}).kind == Kind::missing);
  CHECK(find(R"({"\u0061":5})", {"a"}).raw == "5");
}

TEST_CASE("A text is said without its escapes", "[json_scan]") {
  Bytes scratch;
  CHECK(said(find(whole, {"o", "x"}), scratch) == "\xc3\xa9\xf0\x9f\x9a\x97\n");
  CHECK(said(find(R"(["\"\\\/\b\f\r\t"])", {std::size_t{0}}), scratch) == "\"\\/\b\f\r\t");
  const Bytes odd{"a\"b\\c\n\x01\0", 8};
  Bytes written;
  append_json_text(written, odd);
  CHECK(nlohmann::json::parse(written).get<Bytes>() == odd);
}

TEST_CASE("What is JSON is told as nlohmann tells it", "[json_scan]") {
  const BytesView texts[] = {"",
                             "{",
                             "nope",
                             "{\"a\":}",
                             "{\"a\":1}x",
                             "[1,]",
                             "[,1]",
                             "{,}",
                             "{\"a\" 1}",
                             "{a:1}",
                             "01",
                             "-",
                             "1.",
                             ".5",
                             "1e",
                             "1e+",
                             "-0.0e-7",
                             "0",
                             "\"\\x\"",
                             "\"\\u12g4\"",
                             "\"\t\"",
                             "\"\xff\"",
                             "\"\xc0\x80\"",
                             "\"\xed\xa0\x80\"",
                             "\"\xf4\x90\x80\x80\"",
                             "\"\xe2\x82\xac\"",
                             "\"\\ud800\"",
                             "\"\\udc00\"",
                             "\"\\ud800\\u0041\"",
                             "tru",
                             "true",
                             " [ ] ",
                             "{ }",
                             "[[],{}]",
                             "\"",
                             "\"\\",
                             "\"\\u00",
                             "[1 2]",
                             "{\"a\":1 \"b\":2}",
                             "null ",
                             "\xef\xbb\xbf{}x",
                             whole};
  for (const BytesView text : texts) {
    INFO(text);
    CHECK(is_json(test::ExactBuffer{text}.view()) == nlohmann::json::accept(text));
  }
  for (std::size_t n = 0; n + 2 < whole.size(); ++n) {
    INFO(n);
    CHECK_FALSE(is_json(test::ExactBuffer{whole.substr(0, n)}.view()));
  }
}

TEST_CASE("A text that nests deeper than allowed is not taken", "[json_scan]") {
  CHECK(is_json(Bytes(scan_depth_max, '[') + Bytes(scan_depth_max, ']')));
  CHECK_FALSE(is_json(Bytes(scan_depth_max + 1, '[') + Bytes(scan_depth_max + 1, ']')));
  CHECK_FALSE(is_json(Bytes(1'000'000, '[')));
}

TEST_CASE("A walk gives every entry in order", "[json_scan]") {
  Bytes seen;
  JsonWalk::Entry entry;
  for (JsonWalk walk{R"({ "a" : [1,"]"] ,"b\"":{"x":"}"},"c":-1.5 , "d":"\\" })"};
       walk.next(entry);) {
    seen.append(entry.name).append("=").append(entry.value.raw).append(";");
  }
  CHECK(seen == R"("a"=[1,"]"];"b\""={"x":"}"};"c"=-1.5;"d"="\\";)");
  std::size_t count = 0;
  for (JsonWalk walk{"[1, [2], {}, \"\"]"}; walk.next(entry);) ++count;
  CHECK(count == 4);
  CHECK_FALSE(JsonWalk{"[ ]"}.next(entry));
  CHECK_FALSE(JsonWalk{"{}"}.next(entry));
}

}  // namespace naru::broker::json_scan_test
