// test/broker/calls/member_facts_test.cpp
//
// Goal: an operator is told of each member that others wait for, and of no other. Method: a table
// of members and their sentences.

#include "broker/calls/member_facts.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::member_facts_test {
namespace {

MemberFacts member(std::string state, bool linked, std::size_t lanes = 85) {
  return {3,    "id", "10.0.0.3:7883", std::move(state), linked, std::vector<std::uint16_t>(lanes),
          true, true};
}

}  // namespace

TEST_CASE("A member that others wait for has a sentence that says what waits", "[http][cluster]") {
  struct Row {
    MemberFacts member;
    std::string behind_its_name;
  };
  const std::string remedy = ". Start it; if it is permanently lost: naru nodes --forget 3";
  const auto row = GENERATE_COPY(values<Row>({
      {member("dead", false),
       "is dead: the sessions, streams and commands of its 85 lanes wait for it" + remedy},
      {member("dead", true, 1),
       "is dead: the sessions, streams and commands of its 1 lane wait for it" + remedy},
      {member("dead", false, 0), "is dead" + remedy},
      {member("left", false),
       "has left: the sessions, streams and commands of its 85 lanes wait for it" + remedy},
      {member("alive", false),
       "has no link to this node: QoS 1 and 2 publishes on this node wait for it, as do the "
       "sessions, "
       "streams and commands of its 85 lanes"},
      {member("suspect", false, 0),
       "has no link to this node: QoS 1 and 2 publishes on this node wait for it"},
      {member("unknown", false, 0),
       "has not been seen since this node started: QoS 1 and 2 publishes on this node wait for "
       "it"},
  }));
  CHECK(member_problems({member("self", false), row.member}) ==
        std::vector<std::string>{"node 3 (10.0.0.3:7883) " + row.behind_its_name});
}

TEST_CASE("Who reaches less than half of the cluster does not say that the others are lost",
          "[http][cluster]") {
  const auto told =
      member_problems({member("self", false), member("dead", false, 0), member("dead", false, 0)});
  REQUIRE(told.size() == 2);
  CHECK(told[0].ends_with(
      ". This node reaches 1 of 3, so it may be on the minority side of a network partition"));
}

TEST_CASE("Nothing is wrong with this node, a linked member, or who is no member yet",
          "[http][cluster]") {
  MemberFacts stranger = member("dead", false);
  stranger.number = 0;
  CHECK(member_problems({member("self", false), member("alive", true), member("suspect", true),
                         member("unknown", true), stranger})
            .empty());
  CHECK(member_problems({}).empty());
}

TEST_CASE("Members are counted by their state, this node as alive", "[http][cluster]") {
  const MemberTally tally = tally_members(
      {member("self", false), member("alive", true), member("suspect", true), member("dead", false),
       member("dead", false), member("dead", false), member("left", false), member("left", false),
       member("left", false), member("left", false), member("unknown", false)});
  CHECK(tally.alive == 2);
  CHECK(tally.suspect == 1);
  CHECK(tally.dead == 3);
  CHECK(tally.left == 4);
  CHECK(tally.unknown == 1);
}

}  // namespace naru::broker::member_facts_test
