// test/broker/session/leader/retained_clock_test.cpp
//
// Goal: a new subscriber gets the newest retained message, whatever clocks say of it and however
// often an older one is tried. Method: copies come to a shard, which is then asked.

#include <catch2/catch.hpp>

#include "test/broker/session/half_shard.hpp"

namespace naru::broker::retained_clock_test {

namespace {

const Bytes topic = test::client_of_shard(0, "door/state");

storage::MessageView view_of(BytesView payload, std::uint64_t number = 1) {
  storage::MessageView view;
  view.origin = {7, 1, 0, number};
  view.topic = topic;
  view.payload = payload;
  view.retain = true;
  view.qos = 2;
  return view;
}

std::vector<storage::MessageRef> found_in(test::HalfShard& shard) {
  shard.commit();
  hop::RetainedQuery query;
  query.connection = ConnectionId{1} << 48 | 1;
  query.filters = {{topic, 1, 0}};
  shard.take(query);
  const auto found = shard.told<hop::RetainedFound>();
  REQUIRE(found.size() == 1);
  std::vector<storage::MessageRef> messages;
  for (const auto& each : found[0].messages) messages.push_back(each.message);
  return messages;
}

}  // namespace

TEST_CASE("A retained message of a clock that is an hour ahead is found", "[retained][cluster]") {
  test::HalfShard shard;
  const std::uint64_t hour = 3'600'000;
  shard.take(hop::RetainedCopy{hour << 28, topic, storage::Message::make(view_of("open"))});
  CHECK(found_in(shard).size() == 1);
}

TEST_CASE("A publish that is tried again undoes no newer retained message", "[retained]") {
  test::HalfShard shard;
  const auto put = [&](BytesView payload, std::uint64_t number) {
    const auto message = storage::Message::make(view_of(payload, number));
    shard.take(hop::RetainedPut{Carried{message}, {}, Repeat::owed});
  };
  put("open", 1);
  const Bytes newer = GENERATE(Bytes{}, Bytes{"shut"});  // The first clears.
  put(newer, 2);
  put("open", 1);
  const auto found = found_in(shard);
  REQUIRE(found.size() == (newer.empty() ? 0 : 1));
  if (!newer.empty()) CHECK(found[0]->view().payload == newer);
}

// ---- between nodes -----------------------------------------------------------------------------

namespace {

ShardSettings settings_of(ClusterView cluster) {
  ShardSettings settings = test::HalfShard::half();
  settings.cluster = std::move(cluster);
  return settings;
}

ClusterView view(std::uint16_t shards_of_other) {
  ClusterView cluster;
  cluster.member = 1;
  cluster.shards = {0, 0, shards_of_other};
  return cluster;
}

template <class Word>
std::vector<Word> told_others(test::HalfShard& shard) {
  std::vector<Word> words;
  for (auto& [place, hops] : shard.core.output().hops.take_away()) {
    for (Hop& hop : hops) {
      if (auto* const word = std::get_if<Word>(&hop)) words.push_back(std::move(*word));
    }
  }
  return words;
}

}  // namespace

TEST_CASE("What a node made and lost comes back to it, and then to all", "[retained][cluster]") {
  test::HalfShard shard{settings_of(view(2))};
  const std::uint64_t made_by = GENERATE(1u, 3u), version = 70'000ull << 10 | made_by;
  shard.take(hop::RetainedCopy{version, topic, storage::Message::make(view_of("open"))});
  const auto told = told_others<hop::RetainedCopy>(shard);
  REQUIRE(told.size() == (made_by == 1 ? 1 : 0));
  if (made_by == 1) CHECK(told[0].version == version);
}

TEST_CASE("Who asks for retained messages before it is told of new ones waits",
          "[retained][cluster]") {
  test::HalfShard shard{settings_of(view(0))};
  shard.take(hop::RetainedWalk{place_of(2, 0), {}});
  CHECK(told_others<hop::RetainedWalked>(shard).empty());
  shard.core.set_cluster(view(2));
  CHECK(told_others<hop::RetainedWalked>(shard).size() == 1);
}

}  // namespace naru::broker::retained_clock_test
