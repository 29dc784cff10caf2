// test/sim/two_nodes_test.cpp
//
// Goal: in whatever moment two nodes find or lose one another, each knows in the end what the other
// wants, and a client id has one connection. Method: the real cores of both, with every mail
// between them in our hands, and clients that speak bytes.

#include <array>
#include <deque>
#include <optional>

#include <catch2/catch.hpp>

#include "broker/mqtt/encoder.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "test/sim/sim_node.hpp"

namespace naru::test::two_nodes_test {
namespace {

using broker::LaneId, broker::MemberNumber;
using mqtt::Qos, mqtt::Version;

constexpr MemberNumber first = 1, second = 2;

// A client id whose lane has its home there.
Bytes client_at(MemberNumber home, Bytes name) {
  while (cluster::lane_of(name) % 2 + 1u != home) name.push_back('x');
  return name;
}

class TwoNodes {
 public:
  struct Client {
    MemberNumber at;
    LinkId link;
  };

  TwoNodes() {
    cluster::ClusterId id;
    id.bytes[0] = 1;
    cluster::Directory directory = cluster::create_directory(
        id, "sim", {{SimNode::id_of(first), {}}, {SimNode::id_of(second), {}}});
    for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
      directory.lanes[lane].home = static_cast<MemberNumber>(lane % 2 + 1);
    }
    for (const MemberNumber member : {first, second}) {
      SimNodeOptions options;
      options.shards = 1;
      options.member = member;
      options.file = &files_[member - 1u];
      options.file->directory = directory;
      nodes_[member - 1u].emplace(disks_[member - 1u], std::move(options), Rng{member});
      node(member).start(now_);
    }
  }

  void link() {
    is_linked_ = true;
    for (const auto& [member, peer] : {std::pair{first, second}, std::pair{second, first}}) {
      CHECK(node(member).keeps_links(peer, false));
      node(member).meet(peer);
      hear_again(member);
    }
    turn();
  }
  // Both give up what was under way, and hear that the other one is dead.
  void cut() {
    is_linked_ = false;
    mail_.clear();
    node(first).lose(second);
    node(second).lose(first);
    CHECK_FALSE(node(first).keeps_links(second, true));
    CHECK_FALSE(node(second).keeps_links(first, true));
    turn();
  }
  // The oldest mail arrives. False: there was none.
  bool carry() {
    if (mail_.empty()) return false;
    const Mail mail = std::move(mail_.front());
    mail_.pop_front();
    node(mail.from == first ? second : first).hear(mail.from, mail.bytes, now_);
    turn();
    return true;
  }
  void settle() {
    for (int quiet = 0; quiet < 10;) {
      const bool moved = carry();
      if (!moved) turn();
      quiet = moved || !node(first).idle() || !node(second).idle() ? 0 : quiet + 1;
    }
  }

  Client connect(MemberNumber at, BytesView id, bool persistent = false) {
    mqtt::Connect packet;
    packet.client_id = id;
    packet.clean_start = !persistent;
    packet.session_expiry_interval = persistent ? 600 : 0;
    const Client client{at, ++links_};
    node(at).open(client.link, now_);
    Bytes bytes;
    mqtt::encode(packet, bytes);
    node(at).input(client.link, bytes);
    turn();
    return client;
  }
  void subscribe(const Client& client, BytesView filter) {
    Bytes raw, bytes;
    mqtt::append_entry(raw, {.filter = filter, .qos = Qos::at_least_once});
    mqtt::encode(mqtt::Subscribe{1, 0, mqtt::SubscribeEntries{raw}}, Version::v5, bytes);
    node(client.at).input(client.link, bytes);
    turn();
  }
  void unsubscribe(const Client& client, BytesView filter) {
    Bytes raw, bytes;
    mqtt::append_filter(raw, filter);
    mqtt::encode(mqtt::Unsubscribe{2, mqtt::Filters{raw}}, Version::v5, bytes);
    node(client.at).input(client.link, bytes);
    turn();
  }
  void publish(const Client& client, BytesView topic, BytesView payload,
               std::optional<std::uint32_t> expiry_s = {}) {
    mqtt::PublishHead head{.qos = Qos::at_least_once, .packet_id = ++packets_};
    head.expiry = expiry_s;
    Bytes bytes;
    encode_publish(bytes, Version::v5, head, topic, {}, payload);
    node(client.at).input(client.link, bytes);
    turn();
  }
  // All that it was sent since the last look.
  Bytes heard(const Client& client) { return node(client.at).take_output(client.link, SIZE_MAX); }
  bool is_connected(const Client& client) { return !node(client.at).ending_of(client.link).ended; }
  // As the HTTP interface does it at the home of its device.
  void command(MemberNumber home, BytesView device, BytesView id, Duration lasts) {
    broker::NewCommand wanted;
    wanted.device = Bytes{device};
    wanted.id = Bytes{id};
    wanted.name = "unlock";
    wanted.payload = "null";
    wanted.expires_at = node(home).store_time(now_ + lasts);
    wanted.expires_wall = SimNode::wall_now(now_ + lasts);
    node(home).home_of(cluster::lane_of(device)).submit(wanted, 1);
    turn();
  }
  // Each does what it can by itself; no mail arrives meanwhile.
  void pass(Duration time) {
    for (int i = 0; i < 10; ++i) turn();
    now_ = now_ + time;
  }
  void hang_up(const Client& client) {
    node(client.at).hang_up(client.link);
    turn();
  }
  std::size_t waiting() const { return mail_.size(); }
  // Whether it has heard of the other one for as long as a lease lasts.
  void stand_still(MemberNumber at) { node(at).trust_routes(now_ - Seconds{1}); }
  void hear_again(MemberNumber at) { node(at).trust_routes(Instant::never()); }

 private:
  struct Mail {
    MemberNumber from;
    Bytes bytes;
  };

  SimNode& node(MemberNumber member) { return *nodes_[member - 1u]; }
  void turn() {
    now_ = now_ + Millis{1};
    for (const MemberNumber member : {first, second}) {
      node(member).turn(0, now_);
      node(member).step_committer(now_, {});
      for (auto& [to, bytes] : node(member).take_mail()) {
        if (is_linked_) mail_.push_back({member, std::move(bytes)});
      }
    }
  }

  std::array<storage::FaultKv, 2> disks_;
  std::array<SimClusterFile, 2> files_;
  std::array<std::optional<SimNode>, 2> nodes_;
  std::deque<Mail> mail_;
  bool is_linked_ = false;
  LinkId links_ = 0;
  std::uint16_t packets_ = 0;
  Instant now_{Seconds{1}};
};

bool has(const Bytes& text, BytesView part) { return text.find(part) != Bytes::npos; }

}  // namespace

TEST_CASE("B17 B38: a filter counts on the other node, whenever it came and their greeting broke",
          "[sim][cluster]") {
  constexpr int mails = 8;  // A greeting has fewer.
  const bool persistent = GENERATE(false, true);
  for (int asked_at = 0; asked_at <= mails; ++asked_at) {
    for (int broken_at = 0; broken_at <= mails; ++broken_at) {
      CAPTURE(persistent, asked_at, broken_at);
      TwoNodes both;
      const auto reader = both.connect(second, client_at(second, "reader"), persistent);
      const auto writer = both.connect(first, client_at(first, "writer"));
      both.link();
      for (int step = 0; step <= mails; ++step) {
        if (step == asked_at) both.subscribe(reader, "news");
        if (step == broken_at) {
          both.cut();
          both.link();
        }
        both.carry();
      }
      both.settle();
      both.publish(writer, "news", "told");
      both.settle();
      REQUIRE(has(both.heard(reader), "told"));
    }
  }
}

TEST_CASE("A SUBSCRIBE after a start waits until the other node is met", "[sim][cluster]") {
  TwoNodes both;
  const auto reader = both.connect(second, client_at(second, "reader"), GENERATE(false, true));
  both.settle();
  REQUIRE_FALSE(both.heard(reader).empty());
  both.subscribe(reader, "news");
  both.settle();
  CHECK(both.heard(reader).empty());
  both.link();
  both.settle();
  CHECK(both.heard(reader).starts_with('\x90'));
}

TEST_CASE("What a node reads when it goes on waits for the word of the other", "[sim][cluster]") {
  TwoNodes both;
  const auto reader = both.connect(second, client_at(second, "reader"));
  const auto writer = both.connect(first, client_at(first, "writer"));
  both.link();
  both.settle();
  both.heard(writer);
  both.stand_still(first);
  both.subscribe(reader, "news");
  both.publish(writer, "news", "told");
  CHECK(both.heard(writer).empty());
  both.settle();
  CHECK(both.heard(writer).empty());
  both.hear_again(first);
  both.settle();
  CHECK(has(both.heard(reader), "told"));
  CHECK_FALSE(both.heard(writer).empty());
}

TEST_CASE("A command that was stuck between two nodes does not come when it has expired",
          "[sim][cluster]") {
  const bool persistent = GENERATE(false, true);
  const Duration stuck = GENERATE(Duration{Seconds{1}}, Duration{Seconds{5}});
  CAPTURE(persistent, stuck.count());
  TwoNodes both;
  both.link();
  both.settle();
  const Bytes id = client_at(first, "car");
  const auto car = both.connect(second, id, persistent);
  both.settle();
  both.subscribe(car, "vehicles/" + id + "/commands/+");
  both.settle();
  both.heard(car);
  both.command(first, id, "c1", Seconds{3});
  both.pass(stuck);
  both.settle();
  CHECK(has(both.heard(car), "unlock") == (stuck < Seconds{3}));
}

TEST_CASE("A queued message that expires between two nodes does not come behind a later one",
          "[sim][cluster]") {
  TwoNodes both;
  both.link();
  both.settle();
  const Bytes id = client_at(first, "reader");
  const auto reader = both.connect(second, id, true);
  const auto writer = both.connect(first, client_at(first, "writer"));
  both.settle();
  both.subscribe(reader, "news");
  both.settle();
  both.publish(writer, "news", "earlier", 3);
  both.publish(writer, "news", "later");
  both.pass(Seconds{5});
  for (std::size_t stuck = both.waiting(); stuck > 0; --stuck) both.carry();
  Bytes heard = both.heard(reader);
  REQUIRE(has(heard, "later"));
  both.cut();  // The lane hears nothing of what became of them.
  both.link();
  both.settle();
  const auto again = both.connect(second, id, true);
  both.settle();
  heard += both.heard(again);
  CHECK(heard.find("earlier") < heard.find("later"));
}

TEST_CASE("A command waits for its device, whose node finds the home of the ledger again",
          "[sim][cluster]") {
  const bool persistent = GENERATE(false, true);
  TwoNodes both;
  both.link();
  both.settle();
  const Bytes id = client_at(first, "car");
  auto car = both.connect(second, id, persistent);
  both.settle();
  both.subscribe(car, "vehicles/" + id + "/commands/+");
  both.settle();
  both.cut();
  both.command(first, id, "c1", Seconds{60});
  both.link();
  both.settle();
  if (persistent) {  // It was sent away, and comes back.
    both.heard(car);
    CHECK_FALSE(both.is_connected(car));
    car = both.connect(second, id, true);
    both.settle();
  }
  CHECK(has(both.heard(car), "unlock"));
}

TEST_CASE("B41: nothing goes to a node on which nobody wants it any more", "[sim][cluster]") {
  TwoNodes both;
  const auto reader = both.connect(second, client_at(second, "reader"));
  const auto writer = both.connect(first, client_at(first, "writer"));
  both.link();
  both.settle();
  both.subscribe(reader, "news/+");
  both.settle();
  both.publish(writer, "news/1", "told");
  CHECK(both.waiting() == 1);
  both.settle();
  const bool says_goodbye = GENERATE(false, true);
  if (says_goodbye) both.unsubscribe(reader, "news/+");
  if (!says_goodbye) both.hang_up(reader);
  both.settle();
  both.publish(writer, "news/1", "not told");
  CHECK(both.waiting() == 0);
}

TEST_CASE("B56: the goodbye of an earlier connection does not end the one that came after",
          "[sim][cluster]") {
  const MemberNumber home = GENERATE(first, second), before = GENERATE(first, second);
  CAPTURE(home, before);
  TwoNodes both;
  both.link();
  both.settle();
  const Bytes id = client_at(home, "car");
  const auto older = both.connect(before, id, true);
  both.settle();
  both.subscribe(older, "news");
  both.settle();
  const auto newer = both.connect(first, id, true);
  both.hang_up(older);
  both.settle();
  CHECK_FALSE(both.is_connected(older));
  const auto writer = both.connect(second, client_at(second, "writer"));
  both.settle();
  both.publish(writer, "news", "told");
  both.settle();
  CHECK(both.is_connected(newer));
  CHECK(has(both.heard(newer), "told"));
}

}  // namespace naru::test::two_nodes_test
