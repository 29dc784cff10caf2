#include "cluster/lanes/replica_plan.hpp"

#include <algorithm>
#include <catch2/catch.hpp>
#include <set>

namespace naru::cluster::replica_plan_test {
namespace {

NodeAt node_at(std::size_t number) {
  NodeAt at;
  at.node.bytes[0] = static_cast<std::uint8_t>(number);
  at.address.port = static_cast<std::uint16_t>(number);
  return at;
}

Directory planned(std::size_t members) {
  std::vector<NodeAt> nodes;
  for (std::size_t number = 1; number <= members; ++number) nodes.push_back(node_at(number));
  ClusterId id;
  id.bytes[0] = 1;
  Directory directory = create_directory(id, "test", nodes);
  begin_replication(directory, true);
  return directory;
}

std::ptrdiff_t replicas_on(const Directory& directory, MemberNumber member) {
  return std::count_if(
      directory.groups.begin(), directory.groups.begin() + lane_count,
      [&](const GroupPlan& each) { return std::ranges::count(each.replicas, member) != 0; });
}

std::ptrdiff_t leaders_on(const Directory& directory, MemberNumber member) {
  return std::ranges::count(directory.lanes, member, &LanePlace::home);
}

}  // namespace

TEST_CASE("A plan gives each lane three replicas and each member its share", "[replica_plan]") {
  const auto members = GENERATE(range<MemberNumber>(3, 10));
  Directory directory = planned(members);
  REQUIRE(is_valid(directory));
  for (LaneId lane = 0; lane < lane_count; ++lane) {
    const auto& replicas = directory.groups[lane].replicas;
    CHECK(std::set(replicas.begin(), replicas.end()).size() == 3);
    CHECK(std::ranges::count(replicas, directory.lanes[lane].home) == 1);
  }
  const auto share = static_cast<double>(lane_count) / static_cast<double>(members);
  for (MemberNumber member = 1; member <= members; ++member) {
    CHECK(replicas_on(directory, member) == Approx(3 * share).margin(1));
    CHECK(leaders_on(directory, member) == Approx(share).margin(2));
  }
  CHECK(directory.groups[cluster_log].replicas.size() == (members < 5 ? 3 : 5));

  const Directory before = directory;
  plan_replicas(directory);
  CHECK(directory == before);
  Directory decoded;
  CHECK((decode_directory(encode_directory(directory), decoded) && decoded == directory));
}

TEST_CASE("A draining member gets the third replica if nobody else can", "[replica_plan]") {
  const auto members = GENERATE(as<MemberNumber>{}, 3, 4);
  Directory directory = planned(members);
  begin_replication(directory, false);
  directory.roles[0].is_draining = true;
  plan_replicas(directory);
  for (LaneId lane = 0; lane < lane_count; ++lane) {
    CHECK(directory.groups[lane].replicas.size() == 3);
  }
  CHECK(replicas_on(directory, 1) == (members == 3 ? lane_count : 0));
  CHECK(leaders_on(directory, 1) == 0);
}

TEST_CASE("The replicas of a lane lie in different zones", "[replica_plan]") {
  Directory directory = planned(6);
  const std::array zones{"a", "a", "a", "b", "b", "c"};
  for (std::size_t i = 0; i < zones.size(); ++i) directory.roles[i].zone = zones[i];
  plan_replicas(directory);
  for (LaneId lane = 0; lane < lane_count; ++lane) {
    std::set<Bytes> used;
    for (const MemberNumber each : directory.groups[lane].replicas) {
      used.insert(directory.roles[each - 1u].zone);
    }
    CHECK(used.size() == 3);
  }
}

TEST_CASE("An absent member is replaced only if another can take its place", "[replica_plan]") {
  const auto members = GENERATE(3u, 4u);
  Directory directory = planned(members);
  directory.roles[0].is_away = true;
  plan_replicas(directory);
  CHECK(replicas_on(directory, 1) == (members == 3 ? 256 : 0));
  CHECK(leaders_on(directory, 1) == 0);
}

TEST_CASE("A witness votes in every lane and leads none", "[replica_plan]") {
  Directory directory = planned(3);
  directory.roles[2].is_witness = true;
  plan_replicas(directory);
  CHECK(replicas_on(directory, 3) == 256);
  CHECK(leaders_on(directory, 3) == 0);
  CHECK(leaders_on(directory, 1) == 128);
}

}  // namespace naru::cluster::replica_plan_test
