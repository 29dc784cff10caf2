// Tests that parsing and writing JSON changes no number, and accepts nothing but JSON.

#include "broker/text/json/exact_json.hpp"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include "broker/text/json/number_text.hpp"

namespace naru::broker::exact_json_test {

TEST_CASE("JSON numbers are written as they were read", "[json]") {
  for (const BytesView text :
       {"1.50", "-0", "1E+5", "1e999", "-1e-999", "18446744073709551616", "[0.0,1.0,2.5,7]",
        R"({"a\"1.50":"1.50\\","b":[{"c":0.12345678901234567890123},true,null,{}]})"}) {
    CAPTURE(text);
    CHECK(dump_exact_json(parse_exact_json(text, 8).value_or(nullptr)) == text);
  }
  CHECK(dump_exact_json(
            parse_exact_json(R"({"a": 1.10, "a": 2.20, "b": 3.30})", 1).value_or(nullptr)) ==
        R"({"a":2.20,"b":3.30})");
}

TEST_CASE("An excepted object is checked and compacted, but gets no document", "[json]") {
  const BytesView text = "{\"a\": 1, \"b\": {\"c d\": [1.50,\n true]}, \"e\": {}}";
  const auto json = parse_exact_json_except(text, "b", 8).value_or(nullptr);
  CHECK(json.at("b").is_binary());
  CHECK(json.at("e").is_object());
  CHECK(dump_exact_json(json) == R"({"a":1,"b":{"c d":[1.50,true]},"e":{}})");
  CHECK(parse_exact_json_except(text, "a", 8).value_or(nullptr).at("a") == 1);
  CHECK_FALSE(parse_exact_json_except(R"({"b": {"c": 1 2}})", "b", 8).has_value());
  CHECK(parse_exact_json_except(R"({"b": {"c": []}})", "b", 3).has_value());
  CHECK_FALSE(parse_exact_json_except(R"({"b": {"c": []}})", "b", 2).has_value());
}

TEST_CASE("A repeated name keeps its first place and its last value", "[json]") {
  const BytesView text = R"({"z":1,"a":{"z":[],"z":{}},"z":2,"":null,"\u007a":[3]})";
  CHECK(dump_exact_json(parse_exact_json(text, 3).value_or(nullptr)) ==
        R"({"z":[3],"a":{"z":{}},"":null})");
}

TEST_CASE("JSON numbers that the library can hold stay ordinary numbers", "[json]") {
  CHECK(parse_exact_json("18446744073709551615", 0).value_or(nullptr).is_number_unsigned());
  CHECK(parse_exact_json("0.25", 0).value_or(nullptr) == 0.25);
}

TEST_CASE("Invalid or deeply nested JSON is rejected", "[json]") {
  for (const BytesView text : {"", "01.5", "1.", "-", "1e", "+1.5", "1.5.5", "[1.5", "1.5 2.5",
                               R"("a\)", "{1.5:1}", "[[[1]]]"}) {
    CAPTURE(text);
    CHECK_FALSE(parse_exact_json(text, 2).has_value());
  }
}

TEST_CASE("Numbers are ordered by all their digits", "[json]") {
  const std::vector<BytesView> ascending = {"-1e999",
                                            "-10",
                                            "-9.5",
                                            "-1e-999",
                                            "0",
                                            "0.001",
                                            "0.1",
                                            "0.10000000000000000001",
                                            "18446744073709551616",
                                            "18446744073709551617",
                                            "1e999",
                                            "1e99999999999999999999"};
  for (std::size_t i = 0; i < ascending.size(); ++i) {
    for (std::size_t k = i + 1; k < ascending.size(); ++k) {
      CAPTURE(ascending[i], ascending[k]);
      CHECK(compare_number_texts(ascending[i], ascending[k]) == -1);
      CHECK(compare_number_texts(ascending[k], ascending[i]) == 1);
    }
  }
  CHECK(compare_number_texts("-0", "0.0e7") == 0);
  CHECK(compare_number_texts("150e-2", "0.015E+2") == 0);
}

TEST_CASE("Documents are the same if only the notation differs", "[json]") {
  const auto is_same = [](BytesView a, BytesView b) {
    return is_same_json(parse_exact_json(a, 8).value_or(nullptr),
                        parse_exact_json(b, 8).value_or(nullptr));
  };
  CHECK(is_same(R"({"a":[1.5,"x",100]})", R"({"a":[1.50,"x",1e2]})"));
  CHECK_FALSE(is_same(R"({"a":1})", R"({"b":1})"));
  CHECK(is_same(R"([{"a":1,"b":2}])", R"([{"b":2,"a":1}])"));
  CHECK_FALSE(is_same("[1]", "[1,1]"));
  CHECK_FALSE(is_same("1.50", R"("1.50")"));
  CHECK_FALSE(is_same("18446744073709551616", "18446744073709551617"));
}

}  // namespace naru::broker::exact_json_test
