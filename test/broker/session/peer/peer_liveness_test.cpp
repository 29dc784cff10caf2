// test/broker/session/peer/peer_liveness_test.cpp
//
// A peer whose link is open, while its shards do not serve.
#include "broker/session/peer/peer_liveness.hpp"

#include <string>
#include <vector>

#include <catch2/catch.hpp>

namespace naru::broker::peer_liveness_test {
namespace {

using cluster::DirectoryMember, cluster::NodeId;

// Node 1, with node 2 as its only peer. Leases never end.
struct Host final : LivenessHost {
  Host() {
    for (const MemberNumber number : {MemberNumber{1}, MemberNumber{2}}) {
      DirectoryMember& each = directory.members.emplace_back();
      each.number = number;
      each.at.node.bytes[0] = static_cast<std::uint8_t>(number);
    }
    liveness.start(1, 1);
    liveness.states().place({1, 2}, {1, 2});
  }
  const NodeId& peer() const { return directory.members.back().at.node; }
  void pass(Duration time) {
    liveness.tick(directory);
    clock = clock + time;
    liveness.tick(directory);
  }

  Instant now() const override { return clock; }
  const DirectoryMember* member(const NodeId& node) const override { return directory.find(node); }
  bool hangs(const NodeId&) const override { return peer_hangs; }
  Instant leased_until(const NodeId&) const override { return clock + Seconds{1}; }
  Instant peer_leased_until(const NodeId&) const override { return {}; }
  void lend(const NodeId&, bool) override {}
  void give_up_links(const NodeId& node) override { liveness.on_link_lost(node); }
  void send_greeting(const NodeId&) override { sent.emplace_back("greeting"); }
  void update_view() override {}
  bool has_pending_view() const override { return false; }
  void set_good_until(Instant) override {}
  void on_greeted(MemberNumber) override { sent.emplace_back("routes"); }
  void on_lost(const DirectoryMember&) override {}
  void on_absent(const DirectoryMember&, Absence) override {}

  cluster::Directory directory;
  Instant clock;
  bool peer_hangs = false;
  std::vector<std::string> sent;
  PeerLiveness liveness{*this};
};

}  // namespace

TEST_CASE("A linked peer that never greets counts as dead after a while", "[peers]") {
  Host host;
  host.liveness.on_link_opened(host.peer());
  host.pass(Seconds{9});
  CHECK_FALSE(host.liveness.states().is_dead(2));
  host.pass(Seconds{2});
  CHECK(host.liveness.states().is_dead(2));
  host.liveness.on_greeting(host.peer(), 1);
  host.pass(Seconds{20});
  CHECK_FALSE(host.liveness.states().is_dead(2));
}

TEST_CASE("A peer that has recovered from a hang gets the greeting first", "[peers]") {
  Host host;
  host.peer_hangs = true;
  host.liveness.on_link_opened(host.peer());
  host.peer_hangs = false;
  host.liveness.on_greeting(host.peer(), 1);
  host.pass(Seconds{1});
  CHECK(host.sent == std::vector<std::string>{"greeting", "routes"});
}

TEST_CASE("The messages of a peer that hangs are dropped only with its link", "[peers]") {
  Host host;
  host.liveness.on_link_opened(host.peer());
  host.liveness.on_greeting(host.peer(), 1);
  host.peer_hangs = true;
  CHECK(host.liveness.accepted(host.peer()) != nullptr);
  host.pass(Millis{100});
  CHECK(host.liveness.linked().empty());
  CHECK(host.liveness.accepted(host.peer()) == nullptr);
}

}  // namespace naru::broker::peer_liveness_test
