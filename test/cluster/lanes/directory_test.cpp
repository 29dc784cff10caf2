// test/cluster/lanes/directory_test.cpp
//
// Goal: lanes are spread evenly and stay where they are until they are moved, the later directory
// wins, and nothing from the past does. Method: tables; golden bytes, every prefix of them and
// changed ones; a writer that has forgotten what it did.

#include "cluster/lanes/directory.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"
#include "test/support/exact_buffer.hpp"
#include "test/support/hex.hpp"

namespace naru::cluster::directory_test {
namespace {

using test::from_hex, test::to_hex, test::ExactBuffer;

NodeAt node(std::uint8_t last) {
  NodeAt at;
  at.node.bytes[15] = last;
  at.address.ip[15] = last;
  at.address.port = 7'946;
  return at;
}

ClusterId cluster_id(std::uint8_t first) {
  ClusterId id;
  id.bytes[0] = first;
  return id;
}

Directory of_members(std::uint8_t count) {
  std::vector<NodeAt> first;
  for (std::uint8_t i = count; i > 0; --i) first.push_back(node(i));
  return create_directory(cluster_id(0xc1), "fleet", first);
}

std::vector<std::size_t> lanes_of_members(const Directory& directory) {
  std::vector<std::size_t> counts(directory.members.size());
  for (const LanePlace& place : directory.lanes) ++counts[place.home - 1u];
  return counts;
}

// A lane that is not at this member and not lane 0.
LaneId lane_elsewhere(const Directory& directory, MemberNumber member) {
  LaneId lane = 1;
  while (directory.lanes[lane].home == member) ++lane;
  return lane;
}

}  // namespace

TEST_CASE("Nobody has more than one lane more than another", "[directory]") {
  Rng rng{7};
  for (std::size_t count = 1; count <= 15; ++count) {
    for (int round = 0; round < 20; ++round) {
      std::vector<NodeAt> first(count);
      for (NodeAt& each : first) std::ranges::copy(rng.bytes(16), each.node.bytes.begin());
      const Directory directory = create_directory(cluster_id(1), "", first);
      const auto counts = lanes_of_members(directory);
      const auto [least, most] = std::ranges::minmax(counts);
      CAPTURE(count, least, most);
      CHECK(most - least == (lane_count % count == 0 ? 0 : 1));
      // Whoever makes it from the same nodes makes the same one.
      std::ranges::reverse(first);
      CHECK(create_directory(cluster_id(1), "", first) == directory);
    }
  }
}

TEST_CASE("With a member more, most lanes would be placed where they are", "[directory]") {
  Rng rng{8};
  std::vector<NodeAt> first(4);
  for (NodeAt& each : first) std::ranges::copy(rng.bytes(16), each.node.bytes.begin());
  std::ranges::sort(first);  // So that numbers do not change.
  first.back().node.bytes[0] = 0xff;
  const Directory four = create_directory(cluster_id(1), "", first);
  first.pop_back();
  const Directory three = create_directory(cluster_id(1), "", first);
  std::size_t moved = 0;
  for (LaneId lane = 0; lane < lane_count; ++lane) {
    moved += three.lanes[lane].home != four.lanes[lane].home ? 1 : 0;
  }
  CHECK(moved < lane_count / 2);  // A quarter has to.
}

TEST_CASE("A new member gets the next number, for ever, and no lanes", "[directory]") {
  Directory directory = of_members(3);
  const auto lanes = directory.lanes;
  REQUIRE(admit(directory, node(9)));
  CHECK(directory.number == 2);
  CHECK(directory.lanes == lanes);
  REQUIRE(directory.find(node(9).node) != nullptr);
  CHECK(directory.find(node(9).node)->number == 4);
  REQUIRE(admit(directory, node(9)));
  CHECK(directory.number == 2);  // It was there.

  NodeAt elsewhere = node(9);
  elsewhere.address.port = 1;
  REQUIRE(admit(directory, elsewhere));
  CHECK(directory.number == 3);
  CHECK(directory.find(MemberNumber{4})->at == elsewhere);

  CHECK_FALSE(remove_member(directory, 1));  // It is home to lanes.
  CHECK_FALSE(remove_member(directory, 5));
  REQUIRE(remove_member(directory, 4));
  CHECK_FALSE(remove_member(directory, 4));
  CHECK_FALSE(admit(directory, elsewhere));
  REQUIRE(admit(directory, node(10)));
  CHECK(directory.find(node(10).node)->number == 5);
  CHECK(is_valid(directory));
}

TEST_CASE("A cluster gives out 500 numbers", "[directory]") {
  Directory directory = of_members(1);
  for (std::size_t i = 2; i <= members_most + 1; ++i) {
    NodeAt next = node(0);
    next.node.bytes = {1, static_cast<std::uint8_t>(i >> 8), static_cast<std::uint8_t>(i)};
    CHECK(admit(directory, next) == (i <= members_most));
  }
  CHECK(is_valid(directory));
  CHECK(encode_directory(directory).size() < 32 * 1'024);  // Half a frame of a link.
}

TEST_CASE("A lane moves with a term above every one that its log had", "[directory]") {
  Directory directory = of_members(2);
  const LaneId lane = lane_elsewhere(directory, 2);
  CHECK_FALSE(move_lane(directory, lane, 1, 5));  // It is there.
  CHECK_FALSE(move_lane(directory, lane, 3, 5));  // Nobody is.
  CHECK_FALSE(move_lane(directory, lane, 2, (1u << 24) - 1));
  CHECK(directory.number == 1);
  REQUIRE(move_lane(directory, lane, 2, 37));
  CHECK(directory.lanes[lane] == LanePlace{38, 1, 2});
  REQUIRE(move_lane(directory, lane, 1, 0));
  CHECK(directory.lanes[lane] == LanePlace{39, 1, 1});
  CHECK(directory.number == 3);
}

TEST_CASE("Of two directories of a cluster the later change wins", "[directory]") {
  const Directory first = of_members(3);
  Directory second = first;
  REQUIRE(admit(second, node(9)));
  CHECK(compare(first, first) == Succession::same);
  CHECK(compare(first, second) == Succession::newer);
  CHECK(compare(second, first) == Succession::older);

  Directory other = second;
  other.cluster = cluster_id(2);
  CHECK(compare(first, other) == Succession::foreign);
  CHECK(compare(other, first) == Succession::foreign);
}

TEST_CASE("The home of lane 0 writes the directory, and its successor's word is the later one",
          "[directory]") {
  Directory directory = of_members(2);
  const MemberNumber before = directory.lanes[0].home;
  const auto after = static_cast<MemberNumber>(3 - before);
  Directory moved = directory;
  REQUIRE(move_lane(moved, 0, after, 4));
  CHECK(moved.writer() == moved.find(after)->at.node);
  CHECK(compare(directory, moved) == Succession::newer);

  // The former writer does not know yet that it is none, and changes more than the new one.
  for (std::uint8_t i = 10; i < 20; ++i) REQUIRE(admit(directory, node(i)));
  CHECK(directory.number > moved.number);
  CHECK(directory.version() < moved.version());
  CHECK(compare(moved, directory) == Succession::forked);
  CHECK(compare(directory, moved) == Succession::forked);
}

TEST_CASE("A writer that has forgotten changes cannot take them back", "[directory]") {
  const Directory backup = of_members(3);
  Directory known = backup;
  const LaneId lane = lane_elsewhere(known, 2);
  enum Change { a_move, a_member, a_removal };
  const Change forgotten = GENERATE(a_move, a_member, a_removal);
  if (forgotten == a_move) REQUIRE(move_lane(known, lane, 2, 1));
  if (forgotten == a_member) REQUIRE(admit(known, node(9)));
  Directory restored = backup;
  if (forgotten == a_removal) {
    REQUIRE(admit(known, node(9)));
    restored = known;
    REQUIRE(remove_member(known, 4));
  }
  CHECK(compare(known, restored) == Succession::older);
  REQUIRE(admit(restored, node(20)));
  CHECK(compare(known, restored) == Succession::forked);  // The same number, another change.
  REQUIRE(admit(restored, node(21)));
  CHECK(known.version() < restored.version());
  CHECK(compare(known, restored) == Succession::forked);
}

TEST_CASE("A claim counts when the directory has given the lane, however often its home started",
          "[directory]") {
  Directory directory = of_members(3);
  const LaneId lane = lane_elsewhere(directory, 2);
  const MemberNumber former = directory.lanes[lane].home;
  const LaneClaim before{lane, 1, former};
  CHECK(judge(directory, before) == ClaimStanding::confirmed);
  const LaneClaim after{lane, 8, 2};
  CHECK(judge(directory, after) == ClaimStanding::ahead);
  REQUIRE(move_lane(directory, lane, 2, 7));
  CHECK(judge(directory, after) == ClaimStanding::confirmed);
  CHECK(judge(directory, before) == ClaimStanding::stale);
  CHECK(judge(directory, {lane, 8, former}) == ClaimStanding::unfounded);
  CHECK(judge(directory, {lane, 8, 0}) == ClaimStanding::unfounded);
  CHECK(judge(directory, {lane_count, 8, 2}) == ClaimStanding::unfounded);
}

TEST_CASE("A directory's bytes are frozen", "[directory]") {
  Directory directory = of_members(1);
  directory.format_version = base_format_version;
  REQUIRE(admit(directory, node(2)));
  REQUIRE(remove_member(directory, 2));
  REQUIRE(admit(directory, node(3)));
  REQUIRE(move_lane(directory, 1, 3, 299));
  std::string text =
      "01 c1 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 "    // Feature level, cluster,
      "05 'fleet' 05 03 "                                      // name, number, three members:
      "01 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 01 "    // number, node,
      "00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 01 8a3e "  // its address,
      "00 "                                                    // whether it is removed.
      "02 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 02 "
      "00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 02 8a3e 01 "
      "03 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 03 "
      "00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 03 8a3e 00 "
      "8002 "                  // 256 lanes: term, one home, which.
      "01 01 01 ac02 01 03 ";  // Lane 1 was moved, to term 300.
  for (int lane = 2; lane < 256; ++lane) text += "01 01 01 ";
  const Bytes bytes = encode_directory(directory);
  CHECK(to_hex(bytes) == to_hex(from_hex(text)));

  Directory again;
  REQUIRE(decode_directory(ExactBuffer{bytes}.view(), again));
  CHECK(again == directory);
  for (std::size_t n = 0; n < bytes.size(); ++n) {
    CHECK_FALSE(decode_directory(ExactBuffer{BytesView{bytes}.substr(0, n)}.view(), again));
  }
  CHECK_FALSE(decode_directory(bytes + '\0', again));
}

TEST_CASE("A directory that contradicts itself is refused", "[directory]") {
  struct Fault {
    const char* what;
    void (*spoil)(Directory&);
  };
  const Fault faults[] = {
      {"no feature level", [](Directory& d) { d.feature_level = 0; }},
      {"a later format version", [](Directory& d) { d.format_version = format_version_max + 1; }},
      {"a later feature level", [](Directory& d) { d.feature_level = feature_level_max + 1; }},
      {"no cluster", [](Directory& d) { d.cluster = {}; }},
      {"a long name", [](Directory& d) { d.name.assign(cluster_name_bytes + 1, 'x'); }},
      {"no number", [](Directory& d) { d.number = 0; }},
      {"no members", [](Directory& d) { d.members.clear(); }},
      {"too many members", [](Directory& d) { d.members.resize(members_most + 1); }},
      {"a gap in numbers", [](Directory& d) { d.members[1].number = 3; }},
      {"a member that is nobody", [](Directory& d) { d.members[1].at.node = {}; }},
      {"a node that is two members", [](Directory& d) { d.members[1].at = d.members[0].at; }},
      {"a lane too few", [](Directory& d) { d.lanes.pop_back(); }},
      {"a lane too many", [](Directory& d) { d.lanes.push_back(d.lanes[0]); }},
      {"a lane without a term", [](Directory& d) { d.lanes[7].term = 0; }},
      {"a term too high for a position", [](Directory& d) { d.lanes[7].term = 1u << 24; }},
      {"two homes", [](Directory& d) { d.lanes[7].replicas = 2; }},
      {"a lane at nobody", [](Directory& d) { d.lanes[7].home = 0; }},
      {"a lane at a stranger", [](Directory& d) { d.lanes[7].home = 3; }},
      {"a lane at a removed member", [](Directory& d) { d.members[1].removed = true; }},
  };
  for (const Fault& fault : faults) {
    INFO(fault.what);
    Directory directory = of_members(2);
    REQUIRE(is_valid(directory));
    fault.spoil(directory);
    Directory again;
    CHECK_FALSE(decode_directory(encode_directory(directory), again));
  }
}

TEST_CASE("A member that is lost for good leaves its lanes to the others", "[directory]") {
  Directory directory = of_members(4);
  const Directory before = directory;
  CHECK_FALSE(give_up_member(directory, 2, {}));
  CHECK_FALSE(give_up_member(directory, 9, {1, 3, 4}));
  CHECK(directory == before);
  REQUIRE(give_up_member(directory, 2, {1, 3, 4}));
  CHECK(is_valid(directory));
  CHECK(compare(before, directory) == Succession::newer);
  CHECK(directory.members[1].removed);
  for (const MemberNumber heir : std::vector<MemberNumber>{1, 3, 4}) {
    const auto lanes = std::ranges::count(directory.lanes, heir, &LanePlace::home);
    CHECK((lanes == 85 || lanes == 86));
  }
  for (std::size_t lane = 0; lane < directory.lanes.size(); ++lane) {
    if (before.lanes[lane].home != 2) CHECK(directory.lanes[lane] == before.lanes[lane]);
  }
}

TEST_CASE("Names are stored from format version 3 on", "[directory]") {
  Directory directory = of_members(2), again;
  directory.format_version = base_format_version;
  const Bytes unnamed = encode_directory(directory);
  directory.members[1].name = "naru-1";
  CHECK(encode_directory(directory) == unnamed);
  directory.format_version = 3;
  REQUIRE(decode_directory(encode_directory(directory), again));
  CHECK(again == directory);
}

}  // namespace naru::cluster::directory_test
