// test/cluster/lanes/founding_test.cpp
//
// Goal: no answer leaves before what it rests on is stored, a vote is given once, clusters do not
// merge, and a member's writer alone changes the directory. Method: dialogues with one node, where
// the test is its peers and its disk.

#include "cluster/lanes/founding.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

namespace naru::cluster::founding_test {
namespace {

using founding::Accept, founding::Accepted, founding::Decree, founding::JoinAsk, founding::Kept,
    founding::Outbid, founding::Prepare, founding::Promise, founding::Told;
using Outputs = std::vector<Founding::Output>;

NodeAt node(std::uint8_t last) {
  NodeAt at;
  at.node.bytes[15] = last;
  at.address.port = last;
  return at;
}

Directory directory_of(std::uint8_t id, std::vector<NodeAt> members) {
  ClusterId cluster;
  cluster.bytes[0] = id;
  return create_directory(cluster, "fleet", members);
}
Kept member_of(const Directory& directory) { return {{}, {}, directory}; }

// Node 1 of a list of nodes 1, 2 and 3; the others are linked to it.
struct One {
  Founding core;
  Instant now;
  Kept disk;

  explicit One(const Kept& kept = {}, std::uint16_t places = 3)
      : core({node(1), "fleet", 7, places}, kept, Rng{1}, Instant{}) {
    for (std::uint8_t peer = 2; peer <= 3; ++peer) core.on_peer({node(peer), peer}, now);
  }
  void say(std::uint8_t from, const founding::Message& message) {
    core.on_message(node(from).node, message, now);
  }
  // What it says next without a word of the disk.
  Outputs outputs() { return core.take_outputs(); }
  // The same when all is stored; without the stores.
  Outputs stored_outputs() {
    Outputs all;
    for (bool again = true; again;) {
      again = false;
      for (Founding::Output& output : core.take_outputs()) {
        if (const auto* store = std::get_if<Founding::Store>(&output)) {
          REQUIRE(founding::decode_kept(store->bytes, disk));
          again = true;
        } else {
          all.push_back(std::move(output));
        }
      }
      if (again) core.on_stored();
    }
    return all;
  }
  void pass(Duration time) {
    now = now + time;
    core.on_time(now);
  }
};

// The messages of one kind to a node.
template <class Kind>
std::vector<Kind> said(const Outputs& outputs, std::uint8_t to) {
  std::vector<Kind> found;
  for (const Founding::Output& output : outputs) {
    const auto* send = std::get_if<Founding::Send>(&output);
    if (send == nullptr || send->to != node(to).node) continue;
    if (const auto* message = std::get_if<Kind>(&send->message)) found.push_back(*message);
  }
  return found;
}
template <class Kind>
const Kind* first(const Outputs& outputs) {
  for (const Founding::Output& output : outputs) {
    if (const auto* found = std::get_if<Kind>(&output)) return found;
  }
  return nullptr;
}
bool is_store_alone(const Outputs& outputs) {
  return outputs.size() == 1 && std::holds_alternative<Founding::Store>(outputs[0]);
}

}  // namespace

TEST_CASE("Who founds a cluster stores its ballot, its vote and the result before it says so",
          "[founding]") {
  One one;
  one.pass(Founding::answer_time);
  REQUIRE(is_store_alone(one.outputs()));
  one.core.on_stored();
  Outputs outputs = one.outputs();
  REQUIRE(said<Prepare>(outputs, 2).size() == 1);
  REQUIRE(said<Prepare>(outputs, 3).size() == 1);
  const founding::Ballot ballot = said<Prepare>(outputs, 2)[0].ballot;

  one.say(2, Promise{ballot, {}});
  CHECK(one.outputs().empty());  // The third is there, too: it may become a founder.
  one.say(3, Promise{ballot, {}});
  REQUIRE(is_store_alone(one.outputs()));
  one.core.on_stored();
  outputs = one.outputs();
  REQUIRE(said<Accept>(outputs, 3).size() == 1);
  const Directory directory = said<Accept>(outputs, 3)[0].decree.directory;
  CHECK(directory.members.size() == 3);

  one.say(3, Accepted{ballot});
  REQUIRE(is_store_alone(one.outputs()));
  one.core.on_stored();
  outputs = one.outputs();
  REQUIRE(first<Founding::Belongs>(outputs) != nullptr);
  CHECK(first<Founding::Belongs>(outputs)->directory == directory);
  CHECK(said<Told>(outputs, 2) == std::vector{Told{directory}});
  CHECK(said<Told>(outputs, 3) == std::vector{Told{directory}});
}

TEST_CASE("Who promises and who votes stores it before the answer", "[founding]") {
  One one;
  const Decree decree{{4, node(2).node}, directory_of(1, {node(1), node(2)})};
  one.say(2, Prepare{7, decree.ballot});
  REQUIRE(is_store_alone(one.outputs()));
  one.say(2, Accept{7, decree});  // While the promise is on its way to the disk.
  CHECK(one.outputs().empty());
  one.core.on_stored();
  Outputs outputs = one.outputs();
  CHECK(said<Promise>(outputs, 2) == std::vector{Promise{decree.ballot, {}}});
  CHECK(said<Accepted>(outputs, 2).empty());
  REQUIRE(first<Founding::Store>(outputs) != nullptr);
  one.core.on_stored();
  CHECK(said<Accepted>(one.outputs(), 2) == std::vector{Accepted{decree.ballot}});
}

TEST_CASE("An earlier ballot gets no vote, and a later one hears of the vote there was",
          "[founding]") {
  One before;
  const Decree decree{{4, node(2).node}, directory_of(1, {node(1), node(2)})};
  before.say(2, Accept{7, decree});
  CHECK(said<Accepted>(before.stored_outputs(), 2).size() == 1);

  One one{before.disk};  // After a restart.
  one.say(3, Prepare{7, {3, node(3).node}});
  one.say(3, Accept{7, {{3, node(3).node}, directory_of(2, {node(3)})}});
  one.say(3, Accept{7, {{9, node(2).node}, directory_of(2, {node(3)})}});  // Not its ballot.
  CHECK(said<Outbid>(one.stored_outputs(), 3) ==
        std::vector{Outbid{decree.ballot}, Outbid{decree.ballot}});
  one.say(3, Prepare{7, {4, node(3).node}});
  CHECK(said<Promise>(one.stored_outputs(), 3) == std::vector{Promise{{4, node(3).node}, decree}});
  CHECK_FALSE(one.core.found_alone());  // The cluster it has voted for may exist.
}

TEST_CASE("A founder asks for the latest decree that a voter has voted for", "[founding]") {
  One one;
  one.pass(Founding::answer_time);
  const founding::Ballot ballot = said<Prepare>(one.stored_outputs(), 2).at(0).ballot;
  const Directory earlier = directory_of(1, {node(1), node(2)});
  const Directory later = directory_of(2, {node(2), node(3)});
  one.say(2, Promise{ballot, Decree{{2, node(2).node}, later}});
  one.say(3, Promise{ballot, Decree{{1, node(3).node}, earlier}});
  CHECK(said<Accept>(one.stored_outputs(), 2) == std::vector{Accept{7, {ballot, later}}});
}

TEST_CASE("Who completes another's founding without being in it joins that cluster", "[founding]") {
  One one;
  one.pass(Founding::answer_time);
  const founding::Ballot ballot = said<Prepare>(one.stored_outputs(), 2).at(0).ballot;
  const Directory others = directory_of(1, {node(2), node(3)});
  one.say(2, Promise{ballot, Decree{{1, node(3).node}, others}});
  one.say(3, Promise{ballot, {}});
  one.stored_outputs();
  one.say(2, Accepted{ballot});
  const Outputs outputs = one.stored_outputs();
  CHECK(first<Founding::Belongs>(outputs) == nullptr);
  CHECK(said<Told>(outputs, 3) == std::vector{Told{others}});
  CHECK(said<JoinAsk>(outputs, 2) == std::vector{JoinAsk{node(1)}});
}

Directory outdated_directory(std::vector<NodeAt> members) {
  Directory directory = directory_of(1, std::move(members));
  directory.format_version = 4;
  return directory;
}

TEST_CASE("An outdated directory rises once every member waits with it", "[founding]") {
  using Numbers = std::vector<MemberNumber>;
  const Directory old = outdated_directory({node(1), node(2), node(3)});
  const founding::AwaitsUpgrade waits{old.version()};
  One one{member_of(old)};
  one.pass(Founding::answer_time);
  CHECK(said<founding::AwaitsUpgrade>(one.stored_outputs(), 2) == std::vector{waits});
  one.say(2, waits);
  one.say(3, founding::AwaitsUpgrade{{old.version().term, old.number + 1}});
  CHECK(one.core.awaited_members() == Numbers{3});
  CHECK(said<Told>(one.stored_outputs(), 3) == std::vector{Told{old}});
  one.core.on_peer_gone(node(2).node);  // It may return with its earlier release.
  one.say(3, waits);
  REQUIRE(one.core.awaited_members() == Numbers{2});
  CHECK_FALSE(one.core.upgrade_without(3));

  SECTION("the last member waits") { one.say(2, waits); }
  SECTION("the last member is lost") { CHECK(one.core.upgrade_without(2)); }
  const Outputs outputs = one.stored_outputs();
  const Directory raised = one.disk.joined.value();
  CHECK(raised.format_version == format_version_min);
  CHECK(compare(old, raised) == Succession::newer);
  CHECK(said<Told>(outputs, 3) == std::vector{Told{raised}});
  one.say(3, waits);  // It has missed the directory.
  CHECK(said<Told>(one.stored_outputs(), 3) == std::vector{Told{raised}});
}

TEST_CASE("A new node does not join an outdated cluster", "[founding]") {
  One one{{}, 0};
  one.say(2, Told{outdated_directory({node(2), node(3)})});
  const Outputs outputs = one.stored_outputs();
  CHECK(said<JoinAsk>(outputs, 2).empty());
  REQUIRE(first<Founding::Refused>(outputs) != nullptr);
  CHECK_THAT(first<Founding::Refused>(outputs)->reason, Catch::Contains("upgrade all its members"));
}

TEST_CASE("Two votes from one place of the list are one", "[founding]") {
  One one{{}, 5};
  one.core.on_peer({node(4), 4}, one.now);
  one.pass(Founding::answer_time);
  one.pass(Founding::patience);
  const founding::Ballot ballot = said<Prepare>(one.stored_outputs(), 4).at(0).ballot;
  one.say(4, Promise{ballot, {}});
  one.say(4, Promise{ballot, {}});
  one.core.on_peer({node(5), 4}, one.now);  // Its disk was changed.
  one.say(4, Promise{ballot, {}});
  one.say(5, Promise{ballot, {}});
  one.pass(Founding::answer_time);
  for (std::uint8_t peer = 2; peer <= 5; ++peer) {
    CHECK(said<Accept>(one.stored_outputs(), peer).empty());
  }
}

TEST_CASE("Nodes with other lists do not found together", "[founding]") {
  One one;
  one.say(2, Prepare{8, {4, node(2).node}});
  const Outputs outputs = one.stored_outputs();
  CHECK(said<Promise>(outputs, 2).empty());
  REQUIRE(first<Founding::Refused>(outputs) != nullptr);
  CHECK(first<Founding::Refused>(outputs)->peer == node(2).node);
}

TEST_CASE("A member does not vote: it tells of its cluster", "[founding]") {
  const Directory directory = directory_of(1, {node(1)});
  One one{member_of(directory)};
  CHECK(first<Founding::Belongs>(one.stored_outputs()) != nullptr);
  one.say(2, Prepare{7, {4, node(2).node}});
  one.say(2, Accept{7, {{4, node(2).node}, directory_of(2, {node(2)})}});
  const Outputs outputs = one.stored_outputs();
  CHECK(outputs.size() == 1);
  CHECK(said<Told>(outputs, 2) == std::vector{Told{directory}});
}

TEST_CASE("Two clusters never merge, and the reason names both", "[founding]") {
  const Directory ours = directory_of(1, {node(1)}), theirs = directory_of(2, {node(2)});
  One one{member_of(ours)};
  one.stored_outputs();
  one.say(2, Told{theirs});
  const Outputs outputs = one.stored_outputs();
  REQUIRE(outputs.size() == 1);
  REQUIRE(first<Founding::Refused>(outputs) != nullptr);
  const Bytes& reason = first<Founding::Refused>(outputs)->reason;
  CHECK(reason.find(to_text(ours.cluster)) != Bytes::npos);
  CHECK(reason.find(to_text(theirs.cluster)) != Bytes::npos);
  CHECK(one.core.directory() == ours);
}

TEST_CASE("A node joins no cluster of another name, none that removed it, and not a second one",
          "[founding]") {
  One one;
  Directory other = directory_of(1, {node(2)});
  other.name = "else";
  one.say(2, Told{other});
  CHECK(first<Founding::Refused>(one.stored_outputs()) != nullptr);
  Directory removed = directory_of(1, {node(2)});
  REQUIRE(admit(removed, node(1)));
  REQUIRE(remove_member(removed, 2));
  one.say(2, Told{removed});
  CHECK(first<Founding::Refused>(one.stored_outputs()) != nullptr);
  one.say(2, Told{directory_of(2, {node(2)})});
  CHECK(said<JoinAsk>(one.stored_outputs(), 2) == std::vector{JoinAsk{node(1)}});
  one.say(3, Told{directory_of(3, {node(3)})});
  const Outputs outputs = one.stored_outputs();
  CHECK(said<JoinAsk>(outputs, 3).empty());
  CHECK(first<Founding::Refused>(outputs) != nullptr);
}

TEST_CASE("A node alone founds with all lanes at home and admits who asks", "[founding]") {
  One one;
  REQUIRE(one.core.found_alone());
  CHECK_FALSE(one.core.found_alone());
  CHECK(first<Founding::Belongs>(one.stored_outputs()) != nullptr);
  const Directory alone = *one.core.directory();
  CHECK(std::ranges::count(alone.lanes, 1, &LanePlace::home) == lane_count);
  one.say(2, JoinAsk{node(2)});
  REQUIRE(is_store_alone(one.outputs()));
  one.core.on_stored();
  const Outputs outputs = one.outputs();
  REQUIRE(said<Told>(outputs, 2).size() == 1);
  const Directory both = said<Told>(outputs, 2)[0].directory;
  CHECK(both.find(node(2).node)->number == 2);
  CHECK(both.lanes == alone.lanes);
}

TEST_CASE("A member that is not the writer sends on who asks, once, and changes nothing",
          "[founding]") {
  Directory directory = directory_of(1, {node(2)});
  REQUIRE(admit(directory, node(1)));
  REQUIRE(admit(directory, node(3)));
  One one{member_of(directory)};
  one.core.on_peer({node(9), 0}, one.now);
  one.stored_outputs();
  one.say(9, JoinAsk{node(9)});
  CHECK(said<JoinAsk>(one.stored_outputs(), 2) == std::vector{JoinAsk{node(9)}});
  one.say(3, JoinAsk{node(9)});
  one.say(9, JoinAsk{node(8)});  // A stranger speaks for itself alone.
  CHECK(one.stored_outputs().empty());

  Directory next = directory;
  REQUIRE(admit(next, node(9)));
  CHECK_FALSE(one.core.change(next));
  one.say(2, Told{next});
  CHECK(said<Told>(one.stored_outputs(), 9) == std::vector{Told{next}});
  one.say(2, Told{directory});  // It is behind.
  CHECK(said<Told>(one.stored_outputs(), 2) == std::vector{Told{next}});
}

TEST_CASE("A member with a new address has the writer note it", "[founding]") {
  NodeAt before = node(1);
  before.address.port = 99;
  Directory directory = directory_of(1, {node(2)});
  REQUIRE(admit(directory, before));
  One one{member_of(directory)};
  one.pass(Founding::telling_time);
  CHECK(said<JoinAsk>(one.stored_outputs(), 2) == std::vector{JoinAsk{node(1)}});
}

}  // namespace naru::cluster::founding_test
