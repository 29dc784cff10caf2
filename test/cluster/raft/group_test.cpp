// test/cluster/raft/group_test.cpp
//
// Goal: each rule of elections, replication, transfer and configuration changes holds. Method:
// short scripts on a model cluster, and single messages to one replica.

#include "cluster/raft/group.hpp"

#include <catch2/catch.hpp>

#include "test/cluster/raft/scripted_cluster.hpp"

namespace naru::cluster::raft::group_test {
namespace {

using testing::ScriptedCluster;

// Returns the messages that the replica sends once everything is saved.
std::vector<Outgoing> save_and_take(Group& group) {
  group.begin_save();
  group.end_save({});
  std::vector<Outgoing> messages;
  group.take_messages(messages, [](Node) { return true; });
  return messages;
}

Unsaved entries_at(Index first, std::initializer_list<Term> terms) {
  Unsaved unsaved{{}, first, {}};
  for (const Term term : terms) unsaved.entries.push_back({term, 0, nullptr, {}});
  return unsaved;
}

Unsaved state_at(Position base) { return {State{9, 0, false, true, base, {}}, 0, {}}; }

std::vector<Term> terms_after(std::initializer_list<Unsaved> saves) {
  Stored stored;
  for (const Unsaved& save : saves) restore(stored, save);
  if (!stored.entries.empty()) CHECK(stored.first == stored.state.base.index + 1);
  std::vector<Term> terms;
  terms.reserve(stored.entries.size());
  for (const Entry& entry : stored.entries) terms.push_back(entry.term);
  return terms;
}

}  // namespace

// ---- elections ---------------------------------------------------------------------------------

TEST_CASE("raft: a follower that cannot hear the leader does not disturb it", "[raft]") {
  ScriptedCluster cluster;
  const Term term = cluster.group(1).term();
  cluster.network.cut(1, 3);
  cluster.run(Seconds{10});
  CHECK(cluster.group(3).role() == Group::Role::pre_candidate);
  CHECK(cluster.group(3).term() == term);
  cluster.network.heal();
  cluster.run(Seconds{1});
  CHECK(cluster.group(3).leader() == 1);
  CHECK(cluster.group(1).term() == term);
}

TEST_CASE("raft: a leader that hears no majority steps down", "[raft]") {
  ScriptedCluster cluster;
  cluster.network.cut(2, 1);
  cluster.run(Seconds{5});
  CHECK(cluster.leads(1));
  cluster.network.cut(3, 1);
  CHECK(cluster.run_until([&] { return !cluster.leads(1); }, Millis{1'700}));
  CHECK(cluster.run_until([&] { return cluster.leader() > 1; }));
}

TEST_CASE("raft: an idle group replaces a dead leader by rank", "[raft]") {
  ScriptedCluster cluster;
  const bool is_suspected = GENERATE(false, true);
  cluster.group(2).set_rank(6);
  cluster.run(Seconds{10});
  cluster.crash(1);
  if (is_suspected) {
    cluster.step();
    cluster.group(2).suspect(1, cluster.now());
    cluster.group(3).suspect(1, cluster.now());
  }
  CHECK(cluster.run_until([&] { return cluster.leads(3); }, Millis{is_suspected ? 500 : 2'200}));
}

TEST_CASE("raft: a refusal does not displace a vote request that waits for the disk", "[raft]") {
  ScriptedCluster cluster;
  Group& group = cluster.group(2);
  const Term term = group.term();
  group.receive(1, TimeoutNow{term}, cluster.now());
  group.receive(3, VoteRequest{term + 1, group.log().last(), true, false}, cluster.now());
  CHECK(std::ranges::count_if(save_and_take(group), [](const Outgoing& each) {
          return std::holds_alternative<VoteRequest>(each.message);
        }) == 2);
}

TEST_CASE("raft: two pre-votes that cross do not split the vote", "[raft]") {
  ScriptedCluster cluster;
  const Term term = cluster.group(1).term();
  cluster.crash(1);
  cluster.step();
  for (const Node node : {Node{2}, Node{3}}) {
    cluster.group(node).suspect(1, cluster.now() - Seconds{1});
    cluster.group(node).tick(cluster.now());
    REQUIRE(cluster.group(node).role() == Group::Role::pre_candidate);
  }
  CHECK(cluster.run_until([&] { return cluster.leader() > 1; }, Millis{500}));
  CHECK(cluster.group(2).term() == term + 1);
}

// ---- replication -------------------------------------------------------------------------------

TEST_CASE("raft: a stalled disk counts for no commit, though its node answers", "[raft]") {
  ScriptedCluster cluster;
  const Node stalled = GENERATE(as<Node>{}, 1, 2);
  cluster.stall_disk(stalled);
  CHECK(cluster.commits(1));
  cluster.stall_disk(3);
  CHECK_FALSE(cluster.commits(1));
  cluster.run(Seconds{1});
  CHECK(cluster.group(1).is_in_sync(3, cluster.now()));  // It has every committed entry.
  CHECK(cluster.group(1).is_in_sync(2, cluster.now()) == (stalled != 2));
  cluster.resume_disk(stalled);
  CHECK(cluster.commits(1));
}

TEST_CASE("raft: a follower gets no heartbeats while it reports that it rests", "[raft]") {
  ScriptedCluster cluster;
  int appends = 0;
  cluster.drops_append = [&](Node to, const Append&) {
    appends += to == 2 ? 1 : 0;
    return false;
  };
  // Returns how many Appends node 2 has got in that many reports.
  const auto report = [&](int times) {
    appends = 0;
    for (int i = 0; i < times; ++i) {
      cluster.group(2).on_contact(1, cluster.group(1).term(), true, cluster.now());
      if (const auto position = cluster.group(2).rests_at(cluster.now()))
        cluster.group(1).on_rest(2, *position, cluster.now());
      cluster.run(Millis{300});
    }
    return appends;
  };
  report(2);
  REQUIRE(report(10) == 0);
  CHECK(cluster.group(1).is_in_sync(2, cluster.now()));

  SECTION("it learns of a commit at once") {
    const Index index = cluster.propose(1);
    cluster.run(Millis{300});
    CHECK(cluster.group(2).commit() == index);
  }
  SECTION("a restart has lost its commit index") {
    cluster.restart(2);
    CHECK(report(4) != 0);
    CHECK(cluster.group(2).commit() == cluster.group(1).commit());
  }
  SECTION("an erased copy is refilled") {
    cluster.erase(2);
    report(10);
    CHECK(cluster.snapshots_installed == 1);
  }
  SECTION("heartbeats replace the reports before an election starts") {
    CHECK_FALSE(cluster.run_until([&] { return cluster.group(2).leader() != 1; }, Seconds{5}));
  }
}

TEST_CASE("raft: a late tick does not make the leader skip the next heartbeat", "[raft]") {
  ScriptedCluster cluster;
  Group& leader = cluster.group(1);
  const Instant beat = cluster.now().next_beat(Millis{100});
  for (const Instant at : {beat + Millis{30}, beat + Millis{100}}) {
    save_and_take(leader);
    leader.tick(at);
    CHECK(leader.has_messages());
  }
}

TEST_CASE("raft: a leader has no deadline before its followers' rest ends", "[raft]") {
  ScriptedCluster cluster;
  cluster.run(Seconds{1});
  Group& leader = cluster.group(1);
  const Instant now = cluster.now();
  for (const Node node : {Node{2}, Node{3}}) {
    CHECK(leader.next_deadline() <= now);
    leader.on_rest(node, leader.log().last(), now);
  }
  const Instant deadline = leader.next_deadline();
  CHECK(deadline > now + Millis{500});
  save_and_take(leader);
  leader.tick(deadline - Millis{1});
  CHECK_FALSE(leader.has_messages());
  leader.tick(deadline.next_beat(Millis{100}));
  CHECK(leader.has_messages());
}

TEST_CASE("raft: a heartbeat commits only entries that are known to match", "[raft]") {
  ScriptedCluster cluster;
  Group& group = cluster.group(1);
  const Position matched = group.log().last();
  const Index unmatched = cluster.propose(1);
  group.receive(2, Append{matched.term + 1, matched, unmatched, unmatched, 0, {}}, cluster.now());
  CHECK(group.leader() == 2);
  CHECK(group.commit() == matched.index);
}

TEST_CASE("raft: a long conflicting tail is replaced in a few round trips", "[raft]") {
  ScriptedCluster cluster;
  cluster.isolate(1);
  for (int i = 0; i < 50; ++i) cluster.propose(1);
  REQUIRE(cluster.elect(2));
  for (int i = 0; i < 50; ++i) cluster.propose(2);
  cluster.run(Seconds{2});
  cluster.isolate_only(2);
  cluster.restart(3);
  REQUIRE(cluster.elect(3));
  CHECK(cluster.run_until([&] { return cluster.group(1).log().last().term > 2; }, Millis{300}));
}

TEST_CASE("raft: the window bounds what a stalled follower is sent", "[raft]") {
  ScriptedCluster cluster;
  cluster.replica(1).settings.window_bytes = 3 * sizeof(Entry);
  cluster.stall_disk(3);
  for (int i = 0; i < 10; ++i) REQUIRE(cluster.commits(1));
  CHECK(cluster.group(3).log().last().index == cluster.group(3).log().synced() + 3);
  cluster.resume_disk(3);
  CHECK(cluster.catches_up(3));
}

TEST_CASE("raft: an entry that would overfill an Append goes in the next", "[raft]") {
  ScriptedCluster cluster;
  cluster.replica(1).settings.append_bytes = 1'000;
  cluster.propose(1);
  cluster.group(1).propose(std::make_shared<const Bytes>(1'000, 'x'), 0);
  for (int call = 0; call < 2; ++call) {
    CHECK(std::get<Append>(save_and_take(cluster.group(1)).at(0).message).entries.size() == 1);
  }
}

TEST_CASE("raft: one snapshot catches up with a log that is compacted meanwhile", "[raft]") {
  ScriptedCluster cluster;
  cluster.isolate(3);
  const auto write_and_compact = [&] {
    REQUIRE(cluster.commits(1));
    // Like a caller that keeps a short tail.
    cluster.compact(1, cluster.group(1).commit() - 2);
  };
  for (int i = 0; i < 10; ++i) write_and_compact();
  cluster.network.heal();
  for (int i = 0; i < 50; ++i) write_and_compact();
  CHECK(cluster.group(1).is_in_sync(3, cluster.now()));
  CHECK(cluster.snapshots_installed == 1);
}

TEST_CASE("raft: the log after a snapshot stays pinned until it has been sent", "[raft]") {
  ScriptedCluster cluster;
  cluster.isolate(3);
  Group& leader = cluster.group(1);
  REQUIRE(cluster.commits(1));
  const Index snapshot = leader.commit();
  leader.begin_snapshot(3, snapshot);
  for (int i = 0; i < 10; ++i) REQUIRE(cluster.commits(1));
  leader.receive(3, AppendResponse{leader.term(), AppendResponse::Result::synced, snapshot},
                 cluster.now());
  CHECK(leader.not_pinned() == snapshot);
  cluster.run(Millis{300});
  CHECK(leader.not_pinned() == leader.commit());
}

// ---- transfer ----------------------------------------------------------------------------------

TEST_CASE("raft: a transfer waits for the successor's log, and for no timeout", "[raft]") {
  ScriptedCluster cluster;
  cluster.stall_disk(3);
  REQUIRE(cluster.commits(1));
  cluster.group(1).transfer(3, cluster.now());
  CHECK_FALSE(cluster.group(1).accepts_proposals());
  cluster.run(Millis{500});
  CHECK(cluster.group(3).role() == Group::Role::follower);
  cluster.resume_disk(3);
  CHECK(cluster.run_until([&] { return cluster.leads(3); }, Millis{300}));
  CHECK_FALSE(cluster.leads(1));
}

TEST_CASE("raft: a group recovers from a transfer to an unreachable voter", "[raft]") {
  ScriptedCluster cluster;
  cluster.isolate(3);
  cluster.group(1).transfer(3, cluster.now());
  REQUIRE(cluster.run_until([&] { return !cluster.leads(1); }, Millis{1'700}));
  REQUIRE(cluster.run_until([&] { return cluster.leader() != 0; }));
  CHECK(cluster.commits(cluster.leader()));
}

// ---- configurations ----------------------------------------------------------------------------

TEST_CASE("raft: a change adds or removes one voter, and keeps the leader", "[raft]") {
  ScriptedCluster cluster{5, 3};
  CHECK_FALSE(cluster.configures(2, {1, 2}));
  CHECK_FALSE(cluster.configures(1, {1}));
  CHECK_FALSE(cluster.configures(1, {1, 2, 4}));
  CHECK_FALSE(cluster.configures(1, {1, 2, 3, 4, 5}));
  CHECK_FALSE(cluster.configures(1, {2, 3}));
  CHECK(cluster.group(1).log().configuration().index == 1);
  CHECK(cluster.configures(1, {1, 2}, {4, 5}));
}

TEST_CASE("raft: a change waits for the previous one and for an entry of the term", "[raft]") {
  ScriptedCluster cluster;
  cluster.restart(1);
  REQUIRE(cluster.elect(2));
  Group& group = cluster.group(2);
  CHECK_FALSE(group.change_configuration({0, {1, 2}, {}}, cluster.now()));
  REQUIRE(cluster.commits(2));
  CHECK(group.change_configuration({0, {1, 2}, {}}, cluster.now()));
  CHECK_FALSE(group.change_configuration({0, {2}, {}}, cluster.now()));
  REQUIRE(cluster.commits(2));
  CHECK(cluster.configures(2, {2}));
}

TEST_CASE("raft: a change counts from its append, and is undone with its entry", "[raft]") {
  ScriptedCluster cluster;
  cluster.isolate(2);
  CHECK_FALSE(cluster.configures(1, {1, 2}));  // Node 3 no longer counts.
  CHECK_FALSE(cluster.group(1).log().configuration().is_voter(3));
  cluster.isolate_only(1);
  REQUIRE(cluster.elect(2));
  REQUIRE(cluster.commits(2));
  cluster.network.heal();
  REQUIRE(cluster.catches_up(1));
  CHECK(cluster.group(1).log().configuration().is_voter(3));
}

TEST_CASE("raft: a learner gets committed entries, and counts for nothing", "[raft]") {
  ScriptedCluster cluster{3, 2};
  REQUIRE(cluster.configures(1, {1, 2}, {3}));
  REQUIRE(cluster.catches_up(3));
  cluster.group(1).transfer(3, cluster.now());
  CHECK(cluster.group(1).accepts_proposals());
  cluster.crash(2);
  CHECK_FALSE(cluster.commits(1));
  CHECK(cluster.group(3).log().last().index == cluster.group(1).commit());
  cluster.run(Seconds{5});
  CHECK(cluster.leader() == 0);
  CHECK(cluster.group(3).role() == Group::Role::follower);
}

TEST_CASE("raft: a demotion that the leader loses does not block elections", "[raft]") {
  ScriptedCluster cluster{2, 2};
  cluster.stall_disk(1);
  REQUIRE_FALSE(cluster.configures(1, {1}, {2}));
  cluster.restart(1);
  CHECK(cluster.elect(1));
}

// ---- restores ----------------------------------------------------------------------------------

TEST_CASE("raft: a restored replica counts again after a new entry is committed", "[raft]") {
  ScriptedCluster cluster;
  const testing::ModelDisk backup = cluster.replica(3).disk;
  cluster.isolate(2);
  REQUIRE(cluster.commits(1));
  cluster.restore_backup(3, backup);
  cluster.isolate_only(1);
  CHECK_FALSE(cluster.elect(2));
  cluster.network.heal();
  REQUIRE(cluster.run_until([&] { return !cluster.group(3).state().is_restored; }));
  cluster.restart(1);
  cluster.isolate(1);
  CHECK(cluster.elect(2));
  CHECK(cluster.history.violation() == "");
}

TEST_CASE("raft: a replica that is restored in an idle group catches up", "[raft]") {
  ScriptedCluster cluster;
  const Term term = cluster.group(1).term();
  cluster.restore_backup(3, testing::ModelDisk{});
  CHECK(cluster.run_until([&] { return !cluster.group(3).state().is_restored; }));
  CHECK(cluster.group(3).term() == term);
}

TEST_CASE("raft: a group that is restored as a whole needs all voters once", "[raft]") {
  ScriptedCluster cluster;
  for (Node node = 1; node <= 3; ++node) {
    cluster.restore_backup(node, testing::ModelDisk{cluster.replica(node).disk});
  }
  cluster.isolate(3);
  CHECK_FALSE(cluster.elect(1));
  cluster.network.heal();
  REQUIRE(cluster.elect(1));
  REQUIRE(cluster.commits(1));
  cluster.run(Seconds{1});
  cluster.isolate(3);
  CHECK(cluster.commits(1));
}

TEST_CASE("raft: a restored majority stays restored until its loss is recorded", "[raft]") {
  ScriptedCluster cluster;
  for (Node node = 1; node <= 2; ++node) {
    cluster.restore_backup(node, testing::ModelDisk{cluster.replica(node).disk});
  }
  for (Node node = 1; node <= 3; ++node) {
    REQUIRE(cluster.elect(node));
    cluster.run(Seconds{1});
    CHECK(cluster.group(node).must_record_loss());
    if (node == 3) REQUIRE(cluster.commits(node));
    cluster.run(Seconds{1});
    cluster.restart(node);
  }
  REQUIRE(cluster.elect(1));
  CHECK_FALSE(cluster.group(1).must_record_loss());
}

TEST_CASE("raft: restore() folds saves", "[raft]") {
  using Terms = std::vector<Term>;
  const Unsaved founded = state_at({1, 1});
  const Unsaved written = entries_at(2, {2, 2, 3, 3});
  CHECK(terms_after({founded, written, entries_at(4, {4})}) == Terms{2, 2, 4});
  CHECK(terms_after({written, state_at({2, 3})}) == Terms{3, 3});
  CHECK(terms_after({entries_at(5, {3}), state_at({1, 1}), written}) == Terms{2, 2, 3, 3});
  CHECK(terms_after({founded, written, state_at({4, 4})}).empty());
}

TEST_CASE("raft: erased entries do not return after a snapshot in the same save", "[raft]") {
  ScriptedCluster cluster;
  Group& group = cluster.group(2);
  REQUIRE(group.accept_snapshot(3, 4, {4, 4}, cluster.now()));
  group.install_snapshot({4, 4}, group.log().configuration());
  CHECK(terms_after({entries_at(5, {2, 2}), group.begin_save()}).empty());
}

}  // namespace naru::cluster::raft::group_test
