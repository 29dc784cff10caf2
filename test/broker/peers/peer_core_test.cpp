// test/broker/peers/peer_core_test.cpp
//
// The cases of PeerCore that the simulations do not reach: malformed mail, a peer that hangs or is
// busy, and the directories that stop or restart a node.
#include "broker/peers/peer_core.hpp"

#include <algorithm>
#include <deque>

#include <catch2/catch.hpp>

#include "cluster/lanes/replica_plan.hpp"

namespace naru::broker::peer_core_test {
namespace {

using cluster::LinkClass, cluster::NodeId;

NodeId id_of(std::uint8_t number) {
  NodeId id;
  id.bytes[0] = number;
  return id;
}

// Member 1 of two, with one shard. Member 2 has greeted it.
struct Bench final : PeerCoreHost, PeerLinks, PeerShards, LaneMover {
  Bench() {
    cluster::ClusterId id;
    id.bytes[0] = 1;
    stored = cluster::create_directory(id, "test", {{id_of(1), {}}, {peer, {}}});
    routes.begin_telling();
    core.serve(1, *this, 1, *this);
    REQUIRE(core.on_directory(stored) == DirectoryOutcome::applied);
    greet();
  }
  void greet() {
    core.on_link_opened(peer, LinkClass::data);
    receive(mail::Greeting{1});
    REQUIRE(view.reaches(2));
    sent.clear();
  }
  void receive(const NodeMail& mail) {
    REQUIRE(core.on_message(peer, LinkClass::data, encode_mail(mail)));
    run();
  }
  void run() {
    for (; !posted.empty(); posted.pop_front()) posted.front()();
  }
  void send_hop(std::uint32_t losses) {
    core.send(place_of(2, 0), losses, {hop::FencePassed{1}}, 0);
  }
  bool has_reported(PeerEvent::Kind kind) const { return std::ranges::count(events, kind) != 0; }

  void post(std::function<void()> work) override { posted.push_back(std::move(work)); }
  void lock_outbox() override {}
  void unlock_outbox() override {}
  const cluster::Directory* directory() const override { return &stored; }
  void on_peer_directory(const NodeId&, cluster::Directory) override {}
  void adopt_directory(const cluster::Directory&) override {}
  Instant now() const override { return {}; }
  WallMillis wall() const override { return 0; }
  bool is_clock_settled() const override { return true; }
  void settle_clock_alone() override {}
  Bytes tick_clock() override { return {}; }
  Bytes receive_probe(MemberNumber, BytesView) override { return {}; }
  bool reports_hang(const NodeId&) const override { return peer_hangs; }
  void report(const PeerEvent& event) override { events.push_back(event.kind); }

  bool send_on_link(const NodeId&, LinkClass, BytesView message) override {
    return decode_mail(message, sent.emplace_back());
  }
  cluster::LinkProgress progress(const NodeId&, LinkClass) const override { return {}; }
  void hold_data_link(const NodeId&, bool) override {}
  void refuse_links(const NodeId& node) override {
    ++refusals;
    give_up_links(node);
  }
  void give_up_links(const NodeId& node) override { core.on_link_lost(node, LinkClass::data); }
  void lend(const NodeId&, bool) override {}
  Instant leased_until(const NodeId&) const override { return Instant::never(); }
  Instant peer_leased_until(const NodeId&) const override { return {}; }

  void use_view(const ClusterView& next, std::function<void()> done) override {
    view = next;
    done();
  }
  void put_far(FarMail&& mail, std::function<void()>) override { mail.decode(); }
  StoreMillis store_now() const override { return 0; }

  void on_directory(const cluster::Directory&) override {}
  void on_peers(std::set<MemberNumber>) override {}
  bool on_message(MemberNumber, BytesView, PeerClock&) override { return false; }
  void on_time() override {}
  void await_groups(std::function<void()> done) override { done(); }

  const NodeId peer = id_of(2);
  cluster::Directory stored;
  NodeRoutes routes;
  PeerRoutesOf<NodeRoutes> peer_routes{routes};
  PeerCore core{*this, *this, peer_routes, Rng{1}};
  std::deque<std::function<void()>> posted;
  std::vector<NodeMail> sent;
  std::vector<PeerEvent::Kind> events;
  ClusterView view;
  int refusals = 0;
  bool peer_hangs = false;
};

}  // namespace

TEST_CASE("A hop follows the route updates that came before it", "[peers]") {
  Bench bench;
  bench.routes.add("news", {1, 0, 0, Route::Kind::connection, 1});
  bench.send_hop(0);
  bench.run();
  REQUIRE(bench.sent.size() == 2);
  CHECK(std::holds_alternative<mail::Routes>(bench.sent[0]));
  CHECK(std::holds_alternative<mail::Hops>(bench.sent[1]));
}

TEST_CASE("A new link carries no hop of a shard that has not seen the loss", "[peers]") {
  Bench bench;
  bench.send_hop(0);
  bench.give_up_links(bench.peer);
  bench.core.on_link_opened(bench.peer, LinkClass::data);
  bench.send_hop(0);
  bench.run();
  REQUIRE(bench.sent.size() == 1);
  CHECK(std::holds_alternative<mail::Greeting>(bench.sent[0]));
  bench.send_hop(bench.view.losses_of(2));
  bench.run();
  CHECK(std::holds_alternative<mail::Hops>(bench.sent.back()));
}

TEST_CASE("Malformed mail ends the peer's links", "[peers]") {
  Bench bench;
  SECTION("no mail") { CHECK(bench.core.on_message(bench.peer, LinkClass::data, "\xff")); }
  SECTION("no directory") { bench.receive(mail::Placed{"x"}); }
  SECTION("no message of a move") { bench.receive(mail::Moving{"x"}); }
  SECTION("hops for a shard that does not exist") { bench.receive(mail::Hops{1, 0, {}, {}}); }
  SECTION("a hop that the shard cannot decode") {
    mail::Hops hops;
    hops.shared.push_back({5, 4});
    bench.receive(hops);
    bench.core.tick();
  }
  CHECK(bench.refusals == 1);
  CHECK_FALSE(bench.view.reaches(2));
  CHECK(bench.has_reported(PeerEvent::Kind::lost));
}

TEST_CASE("A peer is slow while it says that it is busy", "[peers]") {
  Bench bench;
  bench.receive(mail::Busy{true});
  CHECK(bench.view.is_slow(2));
  bench.receive(mail::Busy{false});
  CHECK_FALSE(bench.view.is_slow(2));
}

TEST_CASE("A peer that hangs is dropped, and greeted again when it has recovered", "[peers]") {
  Bench bench;
  bench.peer_hangs = true;
  bench.core.tick();
  CHECK(bench.has_reported(PeerEvent::Kind::hangs));
  bench.core.on_link_opened(bench.peer, LinkClass::data);
  bench.receive(mail::Greeting{1});
  CHECK_FALSE(bench.view.reaches(2));
  bench.peer_hangs = false;
  bench.core.tick();
  CHECK(bench.view.reaches(2));
}

TEST_CASE("A directory stops a removed node, and restarts one for replication", "[peers]") {
  Bench bench;
  SECTION("removed") {
    bench.stored.members[0].removed = true;
    CHECK(bench.core.on_directory(bench.stored) == DirectoryOutcome::removed);
  }
  SECTION("replicated") {
    cluster::begin_replication(bench.stored, false);
    CHECK(bench.core.on_directory(bench.stored) == DirectoryOutcome::restart_for_replication);
  }
}

}  // namespace naru::broker::peer_core_test
