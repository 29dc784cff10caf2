// test/tools/naru/cli/member_labels_test.cpp
#include "tools/naru/cli/member_labels.hpp"

#include <catch2/catch.hpp>

namespace naru::tools::member_labels_test {

TEST_CASE("A member's number gets its name, or else its address", "[naru][nodes]") {
  const MemberLabels labels{Json::parse(R"({"nodes":[
    {"number":1,"address":"a:1","name":"ash"},{"number":12,"address":"b:2"}]})")};
  CHECK(labels.list(Json::parse("[1,12,3]")) == "1 (ash), 12 (b:2), 3");
  CHECK(labels.expand("node 1: node 12 is not responding") ==
        "node 1 (ash): node 12 (b:2) is not responding");
  for (const std::string same : {"node 1 (ash, a:1) is dead", "the node is node 2", "node ", ""})
    CHECK(labels.expand(same) == same);
  CHECK(MemberLabels{Json{}}.label(Json(1)) == "1");
}

}  // namespace naru::tools::member_labels_test
