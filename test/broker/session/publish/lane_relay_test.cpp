// test/broker/session/publish/lane_relay_test.cpp
//
// What LaneRelay sends to a lane's next leader, and what it holds back.

#include "broker/session/publish/lane_relay.hpp"

#include <catch2/catch.hpp>

#include "broker/session/hop/joined_report.hpp"

namespace naru::broker::lane_relay_test {
namespace {

using Numbers = std::vector<std::uint64_t>;

constexpr LaneId lane = 7;
constexpr PublisherId car{0, 1}, other_car{0, 2};

struct Fixture {
  ShardSettings settings;
  ShardOutput output;
  HeardFailures heard;
  LaneRelay relay{settings, output, heard};

  Fixture() {
    settings.cluster.is_replicated = true;
    output.hops.begin(1, 1);
    lead(2);
  }
  // Returns the open publishes that end with the change.
  Numbers lead(MemberNumber member) {
    settings.cluster.leaders.assign(cluster::lane_count, place_of(member, 0));
    Numbers dropped = relay.drop_doomed();
    relay.follow_leaders();
    return dropped;
  }
  void send(std::uint64_t open, PublisherId publisher) {
    hop::CommandReply part;
    part.reply = {0, open, publisher, 0};
    relay.send(lane, part);
  }
  Numbers sent_to(MemberNumber member) {
    Numbers numbers;
    for (const Hop& each : output.hops[place_of(member, 0)]) {
      numbers.push_back(std::get<hop::CommandReply>(each).reply.number);
    }
    return numbers;
  }
  Numbers answer(const Numbers& numbers) {
    Numbers open;
    for (const std::uint64_t number : numbers) open.push_back(relay.take_answer(number));
    return open;
  }
};

}  // namespace

TEST_CASE_METHOD(Fixture, "The next leader gets the unanswered parts in order", "[lane_relay]") {
  for (const std::uint64_t open : Numbers{1, 2, 3}) send(open, car);
  const Numbers first = sent_to(2);
  CHECK(relay.take_answer(first[1]) == 2);
  CHECK(lead(3).empty());
  CHECK(answer(first) == Numbers{0, 0, 0});
  CHECK(answer(sent_to(3)) == Numbers{1, 3});
  CHECK(relay.size() == 0);
}

TEST_CASE_METHOD(Fixture, "Parts behind a rejected one are not resent", "[lane_relay]") {
  send(1, car);
  send(2, other_car);
  send(3, car);
  const std::uint64_t rejected = sent_to(2).front();
  CHECK(relay.doom_later(rejected, car) == Numbers{1, 3});
  CHECK(relay.take_answer(rejected) == 1);
  CHECK(lead(3) == Numbers{3});
  CHECK(answer(sent_to(3)) == Numbers{2});
  CHECK(relay.size() == 0);
}

TEST_CASE_METHOD(Fixture, "A part needs both half answers of one attempt", "[lane_relay]") {
  send(1, car);
  const std::uint64_t first = sent_to(2).front();
  CHECK(relay.take_first_half(first) == 0);
  CHECK(relay.take_first_half(first | half_answer) == 1);
  CHECK(lead(3).empty());
  CHECK(relay.take_first_half(first | half_answer) == 0);
  CHECK(relay.take_answer(first | half_answer) == 0);
  const std::uint64_t second = sent_to(3).at(0) | half_answer;
  CHECK(relay.take_first_half(second) == 1);
  CHECK(relay.size() == 1);
  CHECK(relay.take_first_half(second) == 0);
  CHECK(relay.take_answer(second) == 1);
  CHECK(relay.size() == 0);
}

}  // namespace naru::broker::lane_relay_test
