// test/broker/text/csv_table_test.cpp
//
// Goal: each way of saving a table gives the cells of the clean file, and an ambiguous or broken
// file gets a message that shows what was read. Method: tables of texts.
#include "broker/text/csv_table.hpp"

#include <catch2/catch.hpp>

#include "broker/text/saved_text.hpp"

namespace naru::broker::csv_table_test {
namespace {

using namespace std::string_literals;

// Returns the header and the rows, or the error.
Bytes cells_of(BytesView saved) {
  const auto table = CsvTable::parse(saved);
  if (!table) return table.error().text;
  Bytes text = list_cells(table->columns());
  const auto read = table->each_row([&text](const CsvTable::Row& row) {
    text += " | " + list_cells(row.cells);
    return Result<void>{};
  });
  REQUIRE(read.has_value());
  return text;
}

Bytes as_utf16(std::u16string_view text, bool is_big_endian) {
  Bytes bytes;
  for (const char16_t unit : text) {
    bytes.push_back(static_cast<char>(is_big_endian ? unit >> 8 : unit & 0xff));
    bytes.push_back(static_cast<char>(is_big_endian ? unit & 0xff : unit >> 8));
  }
  return bytes;
}

}  // namespace

TEST_CASE("Saved text becomes UTF-8 with LF line endings", "[text]") {
  const bool is_big_endian = GENERATE(false, true);
  CHECK(*decode_saved_text(as_utf16(u"\ufeff차 🚗\r\nb", is_big_endian)) == "차 🚗\nb");
  CHECK_THAT(decode_saved_text(as_utf16(u"a\n", is_big_endian)).error().text,
             Catch::EndsWith("without a byte order mark; save it as UTF-8"));
  CHECK(*decode_saved_text("\ufeffa\r\r\nb\r\rc\n\ufeffd\x1a") == "a\nb\n\nc\nd");
  CHECK(decode_saved_text("\xff\xfe\0\0"s).error().text.find("UTF-32") != Bytes::npos);
  CHECK(decode_saved_text("\xff\xfe\x3d\xd8").error().text.find("UTF-16") != Bytes::npos);
}

TEST_CASE("Every way of saving a table gives the same cells", "[text]") {
  const auto saved = GENERATE(
      as<Bytes>{}, "unit,km\nV1,1200.5\nV2,7\n", "\ufeffunit,km\r\nV1,1200.5\r\nV2,7",
      "unit,km\rV1,1200.5\rV2,7\r", "unit;km\nV1;1200,5\nV2;7\n", "unit;km\nV1;1.200,5\nV2;7\n",
      "unit\tkm\nV1\t1,200.5\nV2\t7\n", "unit,km\nV1,\"1200,5\"\nV2,7\n",
      " unit , km \n\"V1\" ,\u00a01200.5\nV2, \"7\"\n", "\n,\nunit,km,\nV1,1200.5,\n,,\nV2,7\n,\n",
      "Mileage\nunit,km\nV1,1200.5\nV2,7\n", "Mileage;\n2026;\n;\nunit;km\nV1;1200,5\nV2;7\n",
      "Mileage, March\n\nunit,km\nV1,1200.5\nV2,7\n", "sep=|\nunit|km\nV1|1200.5\nV2|7\n",
      ",unit,km\n,V1,1200.5\n,V2,7\n", as_utf16(u"\ufeffunit\tkm\r\nV1\t1200.5\r\nV2\t7", false));
  CAPTURE(saved);
  CHECK(cells_of(saved) == "'unit', 'km' | 'V1', '1200.5' | 'V2', '7'");
}

TEST_CASE("Text that resembles a separator or a number stays as it is", "[text]") {
  CHECK(cells_of("a;b\nx;y, z\nv;w, u\n") == "'a', 'b' | 'x', 'y, z' | 'v', 'w, u'");
  CHECK(cells_of("a,b\nx;y,007\n") == "'a', 'b' | 'x;y', '007'");
  CHECK(cells_of("a,b\nx,\"1,2\"\ny,\"1,2,3\"\n") == "'a', 'b' | 'x', '1,2' | 'y', '1,2,3'");
  CHECK(cells_of("a,b\nx,\ny,\nz,1\n") == "'a', 'b' | 'x', '' | 'y', '' | 'z', '1'");
}

TEST_CASE("Other cells decide whether a comma separates thousands or decimals", "[text]") {
  CHECK(cells_of("a,b\n\"1,800\",37.5\n") == "'a', 'b' | '1800', '37.5'");
  CHECK(cells_of("a,b\n\"1,800\",\"37,5\"\n") == "'a', 'b' | '1.800', '37.5'");
  CHECK(cells_of("a;b\n1,800;2\n") == "'a', 'b' | '1.800', '2'");
  CHECK(cells_of("a;b\n1.800;37,5\n") == "'a', 'b' | '1800', '37.5'");
  CHECK(CsvTable::parse("a,b\n\"1,800\",2\n")->ambiguity() ==
        "line 2: '1,800' can be 1.800 or 1800; write one of these instead");
}

TEST_CASE("A broken table is refused with its line and what was read", "[text]") {
  CHECK(cells_of("a,b\n\n1,5,2\n") ==
        "line 3 has 3 columns, the header has 2: '1', '5', '2' under 'a', 'b'");
  CHECK(cells_of("a,b\n\"x\ny\",1\nz,\"2\n") == "line 4: misplaced quote");
  CHECK_THAT(cells_of("a,b\nM\xfcller,1\n"), Catch::StartsWith("line 2 is not UTF-8"));
  CHECK_THAT(cells_of("PK\3\4"), Catch::Contains("workbook"));
  CHECK_THAT(cells_of(",\n\n"), Catch::StartsWith("it is empty"));
}

}  // namespace naru::broker::csv_table_test
