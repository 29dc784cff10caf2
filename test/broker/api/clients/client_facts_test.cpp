// test/broker/api/clients/client_facts_test.cpp
//
// Goal: where a client is connected is told as it is, also in the moment in which that changes.
// Method: the lanes of one shard by hand, whose connections are not there.

#include "broker/api/clients/client_facts.hpp"

#include <catch2/catch.hpp>

#include "test/broker/session/half_shard.hpp"

namespace naru::broker::client_facts_test {
namespace {

const Bytes client_id = test::client_of_shard(0, "car");

hop::Attach attached_at(Place place) {
  hop::Attach attach;
  attach.connection = std::uint64_t{place} << 48 | 1;
  attach.client_id = client_id;
  attach.clean_start = true;
  return attach;
}

}  // namespace

TEST_CASE("Who has just gone is nowhere, whatever its lane has still to hear", "[http]") {
  test::HalfShard shard;
  shard.take(attached_at(0));
  REQUIRE(shard.core.lanes().present(client_id) != nullptr);
  CHECK_FALSE(find_client(shard.core, client_id).has_value());
}

TEST_CASE("What a clean client wants is known to the node it is connected to", "[http][cluster]") {
  test::HalfShard shard;
  shard.take(attached_at(place_of(2, 0)));
  const auto client = find_client(shard.core, client_id);
  REQUIRE(client.has_value());
  CHECK(client->connected);
  CHECK(client->node == 2);
  CHECK(client->is_known_there);
}

}  // namespace naru::broker::client_facts_test
