// test/tools/naru/cli/member_labels_test.cpp
#include "tools/naru/cli/member_labels.hpp"

#include <catch2/catch.hpp>

namespace naru::tools::member_labels_test {

TEST_CASE("A member's number gets its name, or else its address", "[naru][nodes]") {
  const MemberLabels labels{Json::parse(R"({"nodes":[
    {"number":1,"address":"a:1","name":"ash"},{"number":12,"address":"b:2"}]})")};
  CHECK(labels.list(Json::parse("[1,12,3]")) == "1 (ash), 12 (b:2), 3");
  CHECK(MemberLabels{Json{}}.label(Json(1)) == "1");
}

TEST_CASE("A failure is shown with the names that the broker gives", "[naru][nodes]") {
  Json progress{{"failure", "node 3 is not responding"}};
  CHECK(failure_text(progress) == "node 3 is not responding");
  progress["explain"] = "node 3 (c:1) is not responding";
  CHECK(failure_text(progress) == "node 3 (c:1) is not responding");
}

}  // namespace naru::tools::member_labels_test
