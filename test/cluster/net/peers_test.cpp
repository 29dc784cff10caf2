// test/cluster/net/peers_test.cpp
//
// Goal: nodes that share a key talk to one another over real sockets, and nobody else does; a
// broken connection loses nothing. Method: two nodes on the loopback device in one process, on
// ports the kernel chooses; each step waits for what must come, not for time to pass.

#include "cluster/net/peers.hpp"

#include <algorithm>
#include <chrono>

#include <boost/asio/write.hpp>
#include <catch2/catch.hpp>

namespace naru::cluster::peers_test {
namespace {

using boost::asio::ip::tcp;
using Story = std::vector<std::string>;

NodeId node(std::uint8_t last) {
  NodeId id;
  id.bytes[15] = last;
  return id;
}
SealKey key(std::uint32_t id, char fill) { return {id, Bytes(seal_key_bytes, fill)}; }

struct Node final : PeersHost {
  Node(boost::asio::io_context& context, std::uint8_t number, std::vector<SealKey> keys,
       std::uint32_t incarnation = 1)
      : id(node(number)),
        peers(std::make_unique<Peers>(
            context, *this, PeersSettings{{}, id, incarnation, std::move(keys)}, Rng{number})) {
    Address any;
    any.ip[10] = any.ip[11] = 0xff;
    any.ip[12] = 127;
    any.ip[15] = 1;
    const auto bound = peers->listen(any);
    REQUIRE(bound.has_value());
    address = {id, *bound};
  }

  void peer_opened(const NodeId&, LinkClass kind, std::uint32_t incarnation) override {
    story[static_cast<std::size_t>(kind)].push_back("opened " + std::to_string(incarnation));
  }
  void peer_lost(const NodeId&, LinkClass kind) override {
    story[static_cast<std::size_t>(kind)].emplace_back("lost");
  }
  void peer_message(const NodeId& from, LinkClass kind, BytesView message) override {
    if (message == "garbage") return peers->refuse(from);
    story[static_cast<std::size_t>(kind)].emplace_back(message);
  }
  void link_reset(const NodeId&) override { ++resets; }

  const Story& data() const { return story[static_cast<std::size_t>(LinkClass::data)]; }
  bool is_linked() const {
    return std::ranges::none_of(story, [](const Story& one) { return one.empty(); });
  }

  NodeId id;
  PeerAddress address;
  std::array<Story, link_classes> story;
  int resets = 0;
  std::unique_ptr<Peers> peers;
};

// Until it has come; that it never does is an error and not a matter of speed.
template <class Condition>
void run_until(boost::asio::io_context& context, Condition has_come) {
  const auto never = std::chrono::steady_clock::now() + std::chrono::seconds{60};
  while (!has_come() && std::chrono::steady_clock::now() < never) context.run_one_until(never);
  REQUIRE(has_come());
}

void introduce(Node& one, Node& two) {
  one.peers->want({one.address, two.address});
  two.peers->want({one.address, two.address});
}

}  // namespace

TEST_CASE("Two nodes talk both ways in each class of traffic", "[peers]") {
  boost::asio::io_context context{1};
  Node one{context, 1, {key(1, 'a')}}, two{context, 2, {key(1, 'a')}};
  CHECK_FALSE(one.peers->send(two.id, LinkClass::data, "too early"));
  introduce(one, two);
  run_until(context, [&] { return one.is_linked() && two.is_linked(); });
  const Bytes large(3'000'000, 'x');
  for (const LinkClass kind : {LinkClass::control, LinkClass::data, LinkClass::bulk}) {
    const auto place = static_cast<std::size_t>(kind);
    REQUIRE(one.peers->send(two.id, kind, "hello"));
    REQUIRE(one.peers->send(two.id, kind, large));
    REQUIRE(two.peers->send(one.id, kind, "hi"));
    run_until(context, [&] { return two.story[place].size() + one.story[place].size() == 5; });
    CHECK((two.story[place] == Story{"opened 1", "hello", large}));
    CHECK(one.story[place] == Story{"opened 1", "hi"});
  }
  CHECK(one.peers->leased_until(two.id) == Instant{});
  two.peers->lend(one.id, true);
  run_until(context, [&] { return one.peers->leased_until(two.id) > Instant{}; });
  CHECK(two.peers->peer_leased_until(one.id) > Instant{});
}

TEST_CASE("B16 A connection that breaks again and again loses and repeats nothing", "[peers]") {
  boost::asio::io_context context{1};
  Node one{context, 1, {key(1, 'a')}}, two{context, 2, {key(1, 'a')}};
  introduce(one, two);
  run_until(context, [&] { return one.is_linked() && two.is_linked(); });
  int sent = 0;
  for (int round = 1; round <= 5; ++round) {
    for (int i = 0; i < 200; ++i) {
      REQUIRE(one.peers->send(two.id, LinkClass::data, std::to_string(sent)));
      REQUIRE(two.peers->send(one.id, LinkClass::data, std::to_string(sent++)));
    }
    for (int i = 0; i < round; ++i) context.poll_one();
    (round % 2 == 0 ? one : two).peers->reset(round % 2 == 0 ? two.id : one.id);
    run_until(context, [&] { return two.data().size() > 200u * static_cast<unsigned>(round); });
  }
  run_until(context, [&] { return one.data().size() == 1'001 && two.data().size() == 1'001; });
  for (const Node* node : {&one, &two}) {
    CHECK(node->data().front() == "opened 1");
    for (int i = 0; i < sent; ++i) {
      REQUIRE(node->data()[static_cast<std::size_t>(i) + 1] == std::to_string(i));
    }
  }
  CHECK(one.resets > 0);
  CHECK(two.resets > 0);
}

TEST_CASE("Who has another key is refused, and keys change without a break", "[peers]") {
  boost::asio::io_context context{1};
  Node one{context, 1, {key(1, 'b')}}, two{context, 2, {key(1, 'a')}};
  introduce(one, two);
  run_until(context, [&] { return two.peers->counts().tls_failures >= link_classes; });
  CHECK_FALSE(one.is_linked());
  CHECK_FALSE(two.is_linked());
  one.peers->set_keys({key(2, 'b')});  // No such id there.
  const std::uint64_t before = two.peers->counts().tls_failures;
  run_until(context, [&] { return two.peers->counts().tls_failures >= before + link_classes; });
  two.peers->set_keys({key(1, 'a'), key(2, 'b')});
  run_until(context, [&] { return one.is_linked() && two.is_linked(); });
}

TEST_CASE("A restart is told before anything new, and a dead peer's stream ends", "[peers]") {
  boost::asio::io_context context{1};
  Node one{context, 1, {key(1, 'a')}};
  auto two = std::make_unique<Node>(context, 2, std::vector{key(1, 'a')});
  introduce(one, *two);
  run_until(context, [&] { return one.is_linked() && two->is_linked(); });
  two.reset();
  run_until(context, [&] { return one.resets > 0; });
  REQUIRE(one.peers->send({node(2)}, LinkClass::data, "to nobody"));
  two = std::make_unique<Node>(context, 2, std::vector{key(1, 'a')}, 2);
  introduce(one, *two);
  run_until(context, [&] { return two->is_linked() && one.data().size() == 3; });
  CHECK(one.data() == Story{"opened 1", "lost", "opened 2"});
  CHECK(two->data() == Story{"opened 1"});
  one.peers->give_up(two->id);
  CHECK(one.data().back() == "lost");
  run_until(context, [&] { return two->data().size() == 3; });
  CHECK(two->data() == Story{"opened 1", "lost", "opened 1"});
  one.peers->want({one.address});
  CHECK_FALSE(one.peers->send(two->id, LinkClass::data, "forgotten"));
}

TEST_CASE("Nothing comes behind a message that cannot be read, and both sides know", "[peers]") {
  boost::asio::io_context context{1};
  Node one{context, 1, {key(1, 'a')}}, two{context, 2, {key(1, 'a')}};
  introduce(one, two);
  run_until(context, [&] { return one.is_linked() && two.is_linked(); });
  for (const char* message : {"before", "garbage", "behind"}) {
    REQUIRE(one.peers->send(two.id, LinkClass::data, message));
  }
  run_until(context, [&] { return one.data() == Story{"opened 1", "lost", "opened 1"}; });
  REQUIRE(one.peers->send(two.id, LinkClass::data, "anew"));
  run_until(context, [&] { return two.data().back() == "anew"; });
  CHECK(two.data() == Story{"opened 1", "before", "lost", "opened 1", "anew"});
  CHECK(two.peers->counts().refused[static_cast<std::size_t>(LinkRefusal::malformed)] == 1);
  REQUIRE(one.peers->send(two.id, LinkClass::data, "garbage"));  // Then its calls are turned away.
  run_until(context, [&] { return two.peers->counts().all_refused() >= 2 + link_classes; });
  CHECK(two.data().back() == "lost");
}

TEST_CASE("A peer that stands still delays no other", "[peers]") {
  boost::asio::io_context context{1}, slow{1};
  Node one{context, 1, {key(1, 'a')}}, two{context, 2, {key(1, 'a')}},
      three{slow, 3, {key(1, 'a')}};
  const std::vector everybody = {one.address, two.address, three.address};
  for (Node* node : {&one, &two, &three}) node->peers->want(everybody);
  run_until(context, [&] {
    slow.poll();
    return one.data().size() == 2 && two.data().size() == 2 && three.data().size() == 2;
  });
  const Bytes large(1'000'000, 'x');
  while (one.peers->send(three.id, LinkClass::data, large)) context.poll();
  for (int i = 0; i < 100; ++i) {
    REQUIRE(one.peers->send(two.id, LinkClass::data, "to two"));
    run_until(context, [&] { return two.data().size() == 3u + static_cast<unsigned>(i); });
  }
  CHECK(three.data().size() == 2);
  run_until(slow, [&] {
    context.poll();
    return three.data().size() >= 9;
  });
}

TEST_CASE("Strangers make room for one another and stop nobody", "[peers]") {
  boost::asio::io_context context{1};
  Node one{context, 1, {key(1, 'a')}}, two{context, 2, {key(1, 'a')}},
      three{context, 3, {key(1, 'a')}};
  const tcp::endpoint door{boost::asio::ip::make_address("127.0.0.1"), two.address.address.port};
  std::vector<tcp::socket> strangers;
  for (std::size_t i = 0; i < Peers::callers_most + 10; ++i) {
    strangers.emplace_back(context).connect(door);
    context.poll();
  }
  run_until(context, [&] { return two.peers->counts().displaced == 10; });
  boost::asio::write(strangers.back(), boost::asio::buffer("GET / HTTP/1.1\r\n\r\n", 18));
  run_until(context, [&] { return two.peers->counts().tls_failures == 1; });
  one.peers->want({two.address, three.address});
  two.peers->want({one.address});  // Of node 3 it has not heard.
  run_until(context, [&] { return two.is_linked(); });
  two.peers->want({one.address, three.address});
  run_until(context, [&] { return three.peers->counts().unknown_callers >= 2 * link_classes; });
}

TEST_CASE("A port that is taken says so", "[peers]") {
  boost::asio::io_context context{1};
  Node one{context, 1, {key(1, 'a')}};
  struct Silent final : PeersHost {
    void peer_opened(const NodeId&, LinkClass, std::uint32_t) override {}
    void peer_lost(const NodeId&, LinkClass) override {}
    void peer_message(const NodeId&, LinkClass, BytesView) override {}
    void link_reset(const NodeId&) override {}
  } host;
  Peers other{context, host, {{}, node(2), 1, {key(1, 'a')}}, Rng{1}};
  const auto taken = other.listen(one.address.address);
  REQUIRE(taken.has_error());
  CHECK(taken.error().code == Errc::busy);
  CHECK(taken.error().text.find("127.0.0.1:") != std::string::npos);
}

}  // namespace naru::cluster::peers_test
