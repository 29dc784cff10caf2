// test/broker/session/context/turn_budget_test.cpp
//
// Goal: a turn of a shard is short whatever clients send, who sends little does not wait for those
// who send much, and these take turns. Method: one core and many connections (crowd.hpp).

#include "broker/session/front/front.hpp"
#include "broker/session/hop/live_batch.hpp"
#include "test/broker/session/crowd.hpp"

namespace naru::broker::turn_budget_test {
namespace {

using namespace dialogue;

// What a subscriber says to all of it.
Bytes acknowledgements(BytesView heard) {
  Bytes bytes;
  for (mqtt::Frame frame; mqtt::next_frame(heard, 0, frame) == mqtt::Framing::complete;) {
    heard.remove_prefix(frame.size);
    mqtt::Publish publish;
    mqtt::Ack release;
    if (mqtt::type_of(frame) == PacketType::publish) {
      if (decode_publish(frame, mqtt::Version::v5, publish) != mqtt::DecodeError::none) FAIL();
      const bool once = publish.qos == mqtt::Qos::at_least_once;
      mqtt::encode_ack(bytes, mqtt::Version::v5, once ? PacketType::puback : PacketType::pubrec,
                       publish.packet_id, ReasonCode::success);
    } else if (mqtt::type_of(frame) == PacketType::pubrel) {
      if (decode_ack(frame, mqtt::Version::v5, release) != mqtt::DecodeError::none) FAIL();
      mqtt::encode_ack(bytes, mqtt::Version::v5, PacketType::pubcomp, release.packet_id,
                       ReasonCode::success);
    }
  }
  return bytes;
}

Bytes unsubscribe(BytesView filter) {
  Bytes raw, bytes;
  ByteWriter{raw}.block16(filter);
  mqtt::encode(mqtt::Unsubscribe{1, mqtt::Filters{raw}}, mqtt::Version::v5, bytes);
  return bytes;
}

Bytes end_of_session() {
  mqtt::Disconnect goodbye;
  goodbye.session_expiry_interval = 0;
  Bytes bytes;
  mqtt::encode(goodbye, mqtt::Version::v5, bytes);
  return bytes;
}

constexpr BytesView nearly = "a/a/a/a/a/a/a/a/a/a/b";  // Every level of every filter, and no match.

}  // namespace

TEST_CASE("A turn ends though nothing matches", "[session][turn]") {
  Crowd crowd{1};
  const auto [topic, steps] = GENERATE(std::pair{nearly, 1'000u}, std::pair{BytesView{"b"}, 1u});
  const std::size_t most = 2 * limits::steps_of_turn / steps;
  CHECK(crowd.serve(crowd.flood(1, publishes(topic, 2 * most))));
  CHECK(crowd.published() < most);
  while (crowd.serve()) {
  }
  CHECK(crowd.published() == 2 * most);
}

TEST_CASE("A light client is read in the turn that heavy ones have used up", "[session][turn]") {
  CHECK(Crowd{11}.turns_behind(10) == 1);
}

TEST_CASE("Newcomers take a share each, not a turn", "[session][turn]") {
  const int turns = Crowd{101}.turns_behind(100);
  CHECK(turns > 1);  // Light ones have their limit, too.
  CHECK(turns < 10);
}

TEST_CASE("Newcomers whose one publish takes a turn are heavy before it does", "[session][turn]") {
  constexpr ConnectionId flooders = 100, polite = 2 + flooders;
  Crowd crowd{flooders + 1};
  const std::vector<Bytes> overlapping = overlapping_filters();
  for (std::uint64_t n = 0; n < limits::steps_of_turn; ++n) {
    crowd.routes.add(overlapping[n % 1'000], {1'000 + n / 1'000, 0, 0, Route::Kind::connection, 0});
  }
  Bytes once = publishes(bombed, 1);
  SECTION("at its PUBLISH") {}
  SECTION("at its PUBREL") {
    once.clear();
    mqtt::encode_publish(once, mqtt::Version::v5, {.qos = mqtt::Qos::exactly_once, .packet_id = 1},
                         bombed, {}, {});
    crowd.serve(crowd.flood(flooders, std::exchange(once, {})));
    mqtt::encode_ack(once, mqtt::Version::v5, PacketType::pubrel, 1, ReasonCode::success);
  }
  std::vector<ConnectionId> ready = crowd.flood(flooders, once);
  ready.push_back(polite);
  crowd.unread[polite] = publishes("b", 1);
  crowd.serve(ready);
  crowd.serve();
  CHECK(crowd.unread[polite].empty());
  while (crowd.serve()) {
  }
  CHECK(crowd.published() == flooders + 1);
  CHECK(std::ranges::all_of(crowd.unread, [](const auto& each) { return each.second.empty(); }));
}

TEST_CASE("Newcomers with many filters are heavy before these are taken", "[session][turn]") {
  constexpr ConnectionId flooders = 50, polite = 2 + flooders;
  Crowd crowd{flooders + 1};
  std::vector<ConnectionId> ready = crowd.flood(flooders, subscribe(overlapping_filters()));
  ready.push_back(polite);
  crowd.unread[polite] = subscribe({"polite"});
  CHECK(crowd.serve(ready));
  CHECK(crowd.unread[polite].empty());
  CHECK(crowd.routes.size() < 10'000);
  while (crowd.serve()) {
  }
  CHECK(crowd.routes.size() == (flooders + 1) * 1'000 + 1);
}

TEST_CASE("Many filters of lasting sessions wait for the commit of others, and few do not",
          "[session][turn]") {
  constexpr ConnectionId flooders = 20, polite = 2 + flooders;
  Crowd crowd{flooders + 1, 60};
  const Bytes one = "a/a/a/a/a/a/a/a/a/+";  // Of those.
  const Bytes ahead = GENERATE_COPY(Bytes{}, subscribe({one}), unsubscribe(one));
  for (const ConnectionId each : crowd.flood(flooders, subscribe({one}))) crowd.serve({each});
  crowd.commit();
  crowd.serve(crowd.flood(flooders, ahead + subscribe(overlapping_filters())));
  while (crowd.serve()) {  // It ends: no turn is asked for while only the disk can help.
  }
  crowd.unread[polite] = subscribe({"polite"});
  crowd.serve({polite});
  CHECK(crowd.unread[polite].empty());
  const std::size_t all = (flooders + 1) * 1'000 + 1;
  for (ConnectionId commits = 0; commits < flooders; ++commits) {
    const std::size_t before = crowd.routes.size();
    crowd.commit();
    CHECK(crowd.routes.size() <= before + 2 * limits::uncommitted_filters);
    while (crowd.serve()) {
    }
  }
  CHECK(crowd.routes.size() == all);
}

TEST_CASE("A lasting session is not read beyond a few changes of its filters", "[session][turn]") {
  constexpr std::size_t behind = 100;
  Crowd crowd{1, 60};
  crowd.serve(crowd.flood(1, subscribe({"a"})));
  crowd.commit();
  const Bytes packet = GENERATE(subscribe({"b"}), unsubscribe("b"));
  Bytes bytes = GENERATE(subscribe({"a"}), unsubscribe("a"));
  for (std::size_t n = 1; n < limits::open_filter_packets + behind; ++n) bytes += packet;
  CHECK_FALSE(crowd.serve(crowd.flood(1, bytes)));
  CHECK(crowd.unread[2].size() >= behind * packet.size());
  for (std::size_t commits = 0; commits < 2 * behind; ++commits) {
    crowd.commit();
    crowd.serve();
  }
  CHECK(crowd.unread[2].empty());
}

TEST_CASE("Under pressure only a publish that would add to it waits", "[session][turn]") {
  Crowd crowd{2};
  const auto [topic, retain] = GENERATE(std::pair{"b", true}, std::pair{"$delayed/9/b", false});
  const bool is_own = GENERATE(false, true);
  Bytes packet;
  mqtt::encode_publish(packet, mqtt::Version::v5, {.retain = retain}, topic, {},
                       Bytes(is_own ? 1'000'000 : 5'000, 'x'));
  crowd.core.set_pressure(is_own ? 0 : on_disk);
  crowd.serve();
  std::size_t sent = 0;
  for (; crowd.unread[2].empty(); sent += packet.size()) {
    REQUIRE(sent < limits::uncommitted_bytes_per_shard + 4 * packet.size());
    crowd.serve(crowd.flood(1, packet));
  }
  CHECK((sent == packet.size()) != is_own);
  CHECK(crowd.core.is_disk_behind() == is_own);
  for (int turn = 0; turn < 3; ++turn) {
    crowd.unread[3] = publishes("b", 1'000) + ping();
    crowd.serve({3});
    CHECK(crowd.unread[3].empty());
  }
  CHECK_FALSE(crowd.unread[2].empty());
  crowd.core.set_pressure(0);
  crowd.commit();
  crowd.serve();
  CHECK(crowd.unread[2].empty());
}

TEST_CASE("Newcomers with long packets are heavy beforehand", "[session][turn]") {
  constexpr ConnectionId flooders = 40, polite = 2 + flooders;
  Crowd crowd{flooders + 1};
  Bytes packet;
  mqtt::encode_publish(packet, mqtt::Version::v5, {}, "b", {}, Bytes(1'000'000, 'x'));
  std::vector<ConnectionId> ready = crowd.flood(flooders, packet);
  ready.push_back(polite);
  crowd.unread[polite] = ping();
  CHECK(crowd.serve(ready));
  CHECK(crowd.published() < flooders / 2);
  CHECK(crowd.unread[polite].empty());
}

TEST_CASE("A full disk refuses no publish for a session that has ended", "[session][turn]") {
  constexpr ConnectionId clients = 10;
  Crowd crowd{clients + 1, 60};
  const Bytes bytes = subscribe(overlapping_filters(), mqtt::Qos::at_least_once);
  for (const ConnectionId each : crowd.flood(clients, bytes)) {
    crowd.serve({each});
    crowd.commit();
  }
  crowd.serve(crowd.flood(clients, end_of_session()));
  crowd.commit();
  crowd.core.set_room({.sessions = false});
  mqtt::encode_publish(crowd.unread[2 + clients], mqtt::Version::v5,
                       {.qos = mqtt::Qos::at_least_once, .packet_id = 1}, bombed, {}, {});
  crowd.serve({2 + clients});
  REQUIRE(crowd.published() == 1);
  REQUIRE(crowd.routes.size() > 2'000);
  CHECK(crowd.core.counters().refused_disk_full == 0);
}

TEST_CASE("The routes of a crowd that leaves go in several turns", "[session][turn]") {
  constexpr ConnectionId clients = 10;
  Crowd crowd{clients, GENERATE(0u, 60u)};
  for (const ConnectionId each : crowd.flood(clients, subscribe(overlapping_filters()))) {
    crowd.serve({each});
    crowd.commit();
  }
  REQUIRE(crowd.routes.size() == (clients + 1) * 1'000);
  crowd.serve(crowd.flood(clients, end_of_session()));
  crowd.commit();
  CHECK(crowd.routes.size() > clients * 1'000 / 2);
  while (crowd.serve()) {
  }
  CHECK(crowd.routes.size() == 1'000);
}

TEST_CASE("Heavy clients take turns, whatever light ones do", "[session][turn]") {
  constexpr ConnectionId heavy = 5, light = 100;
  Crowd crowd{heavy + light};
  crowd.serve(crowd.flood(heavy, publishes(bombed, 1'000)));
  const auto before = crowd.unread;
  for (ConnectionId turn = 0; turn < heavy; ++turn) {
    std::vector<ConnectionId> ready;
    for (ConnectionId each = 2 + heavy; each < 2 + heavy + light; ++each) {
      if (!crowd.unread[each].empty()) continue;
      crowd.unread[each] = publishes("b", 150);
      ready.push_back(each);
    }
    crowd.serve(ready);
  }
  for (ConnectionId each = 2; each < 2 + heavy; ++each) {
    CHECK(crowd.unread[each].size() < before.at(each).size());
  }
}

TEST_CASE("Clean sessions that keep up with a flood are heard as fast as it comes",
          "[session][turn]") {
  constexpr ConnectionId readers = 100;
  struct Flood {
    ConnectionId writers;  // None: it comes from another shard.
    std::size_t each;
    mqtt::Qos qos = mqtt::Qos::at_least_once;
  };
  const Flood flood = GENERATE(Flood{10, 1'000}, Flood{300, 5}, Flood{0, 2'000},
                               Flood{0, 2'000, mqtt::Qos::exactly_once});
  CAPTURE(flood.writers, flood.qos);
  Crowd crowd{flood.writers + readers};
  std::vector<Delivery> to;
  for (ConnectionId each = 2 + flood.writers; to.size() < readers; ++each) {
    crowd.unread[each] = subscribe({"b"}, flood.qos);
    crowd.serve({each});
    to.push_back({Route::Kind::connection, 0, each, static_cast<std::uint8_t>(flood.qos), {}});
  }
  storage::MessageView view;
  view.topic = "b";
  for (int turn = 0; turn < 5; ++turn) {
    std::vector<ConnectionId> ready =
        crowd.flood(flood.writers, publishes("b", flood.each, {.qos = flood.qos, .packet_id = 1}));
    for (std::size_t n = 0; flood.writers == 0 && n < flood.each; ++n) {
      pack_live(view, to, crowd.mail);
    }
    for (const Delivery& reader : to) {
      const Bytes heard = std::exchange(*crowd.core.front().output(reader.owner), {});
      crowd.unread[reader.owner] = acknowledgements(heard);
      ready.push_back(reader.owner);
    }
    crowd.serve(ready);
    REQUIRE(crowd.unread[to.back().owner].size() == 0);
  }
  CHECK(crowd.core.counters().deliveries_out > 4 * limits::steps_of_turn);
}

TEST_CASE("Acknowledgements that were hoarded do not make a turn long", "[session][turn]") {
  constexpr ConnectionId readers = 10;
  constexpr std::size_t each = 30'000;
  Crowd crowd{readers + 1};
  const std::vector<ConnectionId> ready =
      crowd.flood(readers, subscribe({"b"}, mqtt::Qos::at_least_once));
  crowd.serve(ready);
  crowd.unread[2 + readers] =
      publishes("b", each, {.qos = mqtt::Qos::at_least_once, .packet_id = 1});
  crowd.serve({2 + readers});
  while (crowd.serve()) {
  }
  crowd.serve();
  crowd.flood(readers, acknowledgements(*crowd.core.front().output(2)));
  CHECK(crowd.serve(ready));
  CHECK(crowd.unread[1 + readers].size() > 3 * each);  // Four bytes each.
  crowd.serve();  // Who had to wait goes on, beyond what the budget of light ones has.
  crowd.serve();
  CHECK(crowd.unread[1 + readers].empty());
}

TEST_CASE("Acknowledgements of nothing are packets like any other", "[session][turn]") {
  Crowd crowd{1};
  Bytes bytes;
  for (std::size_t n = 0; n < limits::steps_of_turn; ++n) {
    mqtt::encode_ack(bytes, mqtt::Version::v5, PacketType::puback, 1, ReasonCode::success);
  }
  CHECK(crowd.serve(crowd.flood(1, bytes)));
  CHECK(crowd.unread[2].size() > bytes.size() / 2);
}

TEST_CASE("A client that has calmed down is light again", "[session][turn]") {
  Crowd crowd{1};
  const Connection& client = *std::as_const(crowd.core.front()).find(2);
  crowd.serve(crowd.flood(1, publishes(bombed, 2)));
  CHECK(client.reading.is_heavy);
  crowd.serve(crowd.flood(1, ping()));
  CHECK_FALSE(client.reading.is_heavy);
}

TEST_CASE("Walks over retained topics go on in later turns", "[retained][turn]") {
  constexpr ConnectionId clients = 3 * limits::retained_walks_of_turn;
  Crowd crowd{clients};
  for (std::uint64_t n = 1; n <= 3 * limits::retained_topics; ++n) {
    const Bytes topic = n == 1 ? "z/last" : "r/" + std::to_string(n);
    storage::MessageView view;
    view.topic = topic;
    crowd.core.lanes().load_retained(topic, n, storage::Message::make(view));
  }
  const auto served = [&] {
    return std::ranges::count_if(crowd.unread, [&](const auto& client) {
      return crowd.core.front().output(client.first)->find("z/last") != Bytes::npos;
    });
  };
  CHECK(crowd.serve(crowd.flood(clients, subscribe({"+/last"}))));
  CHECK(served() == 0);
  int turns = 2;
  while (crowd.serve()) ++turns;
  CHECK(turns >= 9);  // Three steps of each, and a third of them a turn.
  CHECK(served() == clients);
}

}  // namespace naru::broker::turn_budget_test
