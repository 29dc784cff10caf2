// test/tools/naru/admin/nodes_text_test.cpp
//
// Goal: `naru nodes` shows each member and says what is wrong. Method: an answer of the broker and
// the text made of it.

#include "tools/naru/admin/nodes_text.hpp"

#include <catch2/catch.hpp>

namespace naru::tools::nodes_text_test {
namespace {

Json answer() {
  return Json::parse(R"({"nodes":[
    {"number":1,"address":"10.0.0.1:7883","state":"self","linked":false,"lanes":86},
    {"number":2,"address":"10.0.0.12:7883","state":"alive","linked":true,"lanes":85},
    {"number":3,"address":"10.0.0.3:7883","state":"dead","linked":false,"lanes":85}],
    "problems":["node 3 is dead","node 4 has left"]})");
}

}  // namespace

TEST_CASE("Each member has a line, and each problem its sentence behind them", "[tools][cluster]") {
  CHECK(nodes_text(answer(), Shape::tabs) ==
        "1\t10.0.0.1:7883\tself\t-\t86\n"
        "2\t10.0.0.12:7883\talive\tyes\t85\n"
        "3\t10.0.0.3:7883\tdead\tno\t85\n"
        "node 3 is dead\n"
        "node 4 has left\n");
  CHECK(nodes_text(answer(), Shape::aligned) ==
        "NUMBER  ADDRESS         STATE  LINK  LANES\n"
        "1       10.0.0.1:7883   self   -     86\n"
        "2       10.0.0.12:7883  alive  yes   85\n"
        "3       10.0.0.3:7883   dead   no    85\n"
        "node 3 is dead\n"
        "node 4 has left\n");
}

TEST_CASE("Who joined when all lanes had a home is said to have none", "[tools][cluster]") {
  Json late = answer();
  late["nodes"][1]["lanes"] = 0;
  CHECK(laneless_text(answer()).empty());
  CHECK(laneless_text(late) ==
        "node 2 (10.0.0.12:7883) leads no lanes: it joined later or was drained; assign some with "
        "`naru lanes move`\n");
  CHECK(nodes_text(late, Shape::tabs).find(laneless_text(late)) != std::string::npos);
  late["nodes"][1]["state"] = "left";
  CHECK(laneless_text(late).empty());
}

TEST_CASE("A pipe gets names and versions only on request", "[tools][cluster]") {
  Json known = answer();
  known["nodes"][0]["version"] = "0.3.0";
  CHECK(nodes_text(known, Shape::tabs) == nodes_text(answer(), Shape::tabs));
  CHECK(nodes_text(known, Shape::tabs, true)
            .starts_with("1\t10.0.0.1:7883\tself\t-\t86\t-\t0.3.0\n"));
}

TEST_CASE("A node without a cluster says so", "[tools][cluster]") {
  CHECK(nodes_text(Json::parse(R"({"nodes":[],"problems":[]})"), Shape::tabs) ==
        "this node belongs to no cluster\n");
}

}  // namespace naru::tools::nodes_text_test
