// test/broker/rules/lookup_table_test.cpp
//
// Goal: a table is read from CSV and JSON as people write them, and one that is wrong is refused
// with its place. Method: tables of texts.

#include "broker/rules/lookup_table.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::lookup_table_test {

TEST_CASE("A table finds what a row has in a column", "[lookup]") {
  struct Row {
    BytesView text, key, column, raw;
  };
  const Row rows[] = {
      {"id,name\nA,x\nB,y\n", "B", "name", "\"y\""},
      {"\xef\xbb\xbfid,name\r\nA,x\r\n\r\nB,y", "B", "name", "\"y\""},
      {"id,name\nA,\"a,\n\"\"b\"\"\"\nB,y\n", "A", "name", R"("a,\u000a\"b\"")"},
      {"id,name\nA,\n", "A", "name", ""},
      {"id,name\nA,x\n", "A", "other", ""},
      {"id,name\nA,x\n", "C", "name", ""},
      {R"([{"id":"A","n":1},{"id":7,"n":{"x":[2]},"m":true}])", "7", "n", R"({"x":[2]})"},
      {R"([{"id":"A","n":1},{"id":7,"m":true}])", "7", "m", "true"},
      {R"([{"id":"A","n":1},{"id":7,"m":true}])", "A", "m", ""},
      {R"( [{"id":"A","n":null}])", "A", "n", ""},
  };
  for (const Row& row : rows) {
    INFO(row.text);
    const auto table = LookupTable::parse(row.text);
    REQUIRE(table.has_value());
    const LookupTable::Key& key = table->keys().front();
    CHECK(key.name == "id");
    const LookupTable::Row* const found = table->find_row(key, Value::of(row.key));
    Texts texts;
    const Value cell = found == nullptr ? Value{} : table->cell(*found, row.column, texts);
    Bytes json;
    if (!cell.is_null()) append_json(json, cell);
    CHECK(json == row.raw);
  }
}

TEST_CASE("A table that is wrong is refused with its place", "[lookup]") {
  struct Row {
    BytesView text, fault;
  };
  const Row rows[] = {
      {" \n", "it is empty"},
      {"id,name\nA,x\nB\n", "line 3 has 1 columns, the header has 2"},
      {"id,name\nA,x\nA,y\n", "line 3: id 'A' is a duplicate"},
      {"id,name\n,x\n", "line 2: it has no id"},
      {"id,name\nA,\"x\n", "line 2: misplaced quote"},
      {"id,name\nA,\"x\"y\n", "line 2: misplaced quote"},
      {"id,name\nA,\xff\n", "line 2 is not UTF-8"},
      {"[{\"id\":1},", "not valid JSON"},
      {"[1]", "object 1 is not a JSON object"},
      {"[]", "it has no object"},
      {"[{\"id\":1},{\"n\":1}]", "object 2: it has no id"},
  };
  for (const Row& row : rows) {
    INFO(row.text);
    const auto table = LookupTable::parse(row.text);
    REQUIRE_FALSE(table.has_value());
    CHECK(table.error().text.find(row.fault) != Bytes::npos);
  }
}

}  // namespace naru::broker::lookup_table_test
