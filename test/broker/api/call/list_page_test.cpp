// test/broker/api/call/list_page_test.cpp
#include "broker/api/call/list_page.hpp"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

namespace naru::broker::list_page_test {

TEST_CASE("A merged page skips nothing that a part has yet to send", "[http]") {
  const auto merged = [](std::size_t limit, const char* parts) {
    const ListPage page{"ids", [](const Json& id) { return id.get<Bytes>(); }, limit};
    return dump(page.merge(Json::parse(parts).get<std::vector<Json>>()));
  };
  const char* const whole = R"([{"ids":["a","c"],"next":null},{"ids":["b","b"],"next":null}])";
  CHECK(merged(3, whole) == R"({"ids":["a","b","b","c"],"next":null})");
  CHECK(merged(2, whole) == R"({"ids":["a","b","b"],"next":"b"})");
  CHECK(merged(9, R"([{"ids":["a","d"],"next":"d"},{"ids":[],"next":"c"}])") ==
        R"({"ids":["a"],"next":"c"})");
}

}  // namespace naru::broker::list_page_test
