// test/broker/session/crowd.hpp
//
// Many connections to one shard's core, whose input is kept and given again as the edge does it.
// Connection 1 has a thousand filters that all match `bombed`; the others count from 2.
//
// Sans-IO. Lives on one thread. Owned by the test. Bounded by what it gives them.
#pragma once

#include <map>

#include "broker/session/front/front.hpp"
#include "test/broker/session/front_dialogue.hpp"
#include "test/broker/session/half_shard.hpp"

namespace naru::broker::dialogue {

inline Bytes publishes(BytesView topic, std::size_t count, const mqtt::PublishHead& head = {}) {
  Bytes bytes;
  while (count-- != 0) mqtt::encode_publish(bytes, mqtt::Version::v5, head, topic, {}, {});
  return bytes;
}

inline Bytes subscribe(const std::vector<Bytes>& filters, mqtt::Qos qos = mqtt::Qos::at_most_once) {
  Bytes raw, bytes;
  for (const Bytes& filter : filters) mqtt::append_entry(raw, {filter, qos});
  mqtt::encode(mqtt::Subscribe{1, 0, mqtt::SubscribeEntries{raw}}, mqtt::Version::v5, bytes);
  return bytes;
}

inline constexpr BytesView bombed = "a/a/a/a/a/a/a/a/a/a";

inline std::vector<Bytes> overlapping_filters() {
  std::vector<Bytes> filters(1'000, Bytes{bombed});
  for (std::size_t n = 0; n < filters.size(); ++n) {
    for (std::size_t level = 0; level < 10; ++level) {
      if ((n >> level & 1) != 0) filters[n][2 * level] = '+';
    }
  }
  return filters;
}

struct Crowd : Shard {
  explicit Crowd(ConnectionId clients, std::uint32_t expiry_s = 0) {
    gate.admission = {Verdict::admitted};
    ShardSettings settings;
    settings.max_inflight = limits::queued_packet_ids;
    core.reload(settings);
    for (ConnectionId each = 2; each < 2 + clients; ++each) {
      core.front().opened(each, {"10.0.0.1:5", 0});
      mqtt::Connect connect;
      const Bytes name = std::to_string(each);
      connect.client_id = name;
      connect.session_expiry_interval = expiry_s;
      mqtt::encode(connect, unread[each]);
      serve({each});
      commit();
      core.front().output(each)->clear();
    }
    hear(connect_packet());
    hear(subscribe(overlapping_filters()));
  }
  // One turn in which the sockets of those are ready, in that order. True: another is to follow.
  bool serve(std::vector<ConnectionId> ready = {}) {
    bool is_left = false;
    begin();
    do {
      for (const ConnectionId each : ready) {
        unread[each].erase(0, core.front().receive(each, unread[each]));
      }
      for (Hop& hop : std::exchange(mail, {})) core.on_hop(hop);
      is_left = core.end_turn();
      ready = std::exchange(core.output().resumed, {});
    } while (!ready.empty());
    return is_left;
  }
  void commit() {
    turn([&] { core.on_committed(test::outcomes_of(core, journal, {})); });
  }
  std::vector<ConnectionId> flood(ConnectionId clients, const Bytes& bytes) {
    std::vector<ConnectionId> ready;
    for (ConnectionId each = 2; each < 2 + clients; ++each) {
      unread[each] = bytes;
      ready.push_back(each);
    }
    return ready;
  }
  // Turns until a PINGREQ is read that came right behind the floods of all others.
  int turns_behind(ConnectionId flooders) {
    const ConnectionId polite = 2 + flooders;
    std::vector<ConnectionId> ready = flood(flooders, publishes(bombed, 100));
    ready.push_back(polite);
    unread[polite] = ping();
    CHECK(serve(ready));
    int turns = 1;
    for (; !unread[polite].empty(); ++turns) serve();
    return turns;
  }
  std::uint64_t published() const { return core.counters().publishes_in; }

  std::map<ConnectionId, Bytes> unread;
  std::vector<Hop> mail;  // Of other shards, for the next turn.
  std::uint64_t journal = 0;
};

}  // namespace naru::broker::dialogue
