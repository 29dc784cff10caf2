// test/broker/fleet/aws_iot/shadow_documents_test.cpp
//
// Goal: the index lists exactly the named shadows that exist. Method: calls on one index.

#include "broker/fleet/aws_iot/shadow_documents.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::shadow_documents_test {

TEST_CASE("a deleted shadow is not listed, even if its version is unknown", "[aws_iot]") {
  const std::uint64_t version = GENERATE(0U, 7U);
  ShadowIndex index;
  index.note_created("doors", 1);
  index.note_created("seats", 1);
  index.note_deleted("doors", version, 2);
  index.note_deleted("", version, 2);
  CHECK(index.names() == std::vector<Bytes>{"seats"});
  CHECK(index.deleted_version("doors", 3) == version);
}

}  // namespace naru::broker::shadow_documents_test
