// test/broker/session/leader/command_dialogue.hpp
//
// A device that gets commands: the core of one shard and one connection; packets go in, and commits
// are answered when a test says so.
//
// Sans-IO. Lives on one thread. Owned by the test. Bounded by the dialogue.
#pragma once

#include <catch2/catch.hpp>

#include "broker/mqtt/encoder.hpp"
#include "broker/mqtt/routing/filter_index.hpp"
#include "broker/session/front/front.hpp"
#include "broker/shard/shard_core.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "test/broker/session/half_shard.hpp"

namespace naru::broker::command_dialogue {

using mqtt::PacketType, mqtt::Qos, mqtt::Version;

inline constexpr ConnectionId id = 1;
inline constexpr BytesView device = "car1";
inline constexpr BytesView commands = "vehicles/car1/commands/+";
inline constexpr BytesView succeeded = R"({"state":"succeeded"})";

inline Bytes subscribe_packet(BytesView filter = commands) {
  mqtt::SubscribeEntry entry;
  entry.filter = filter;
  entry.qos = Qos::at_least_once;
  Bytes raw, bytes;
  mqtt::append_entry(raw, entry);
  mqtt::Subscribe packet;
  packet.packet_id = 1;
  packet.entries = mqtt::SubscribeEntries{raw};
  mqtt::encode(packet, Version::v5, bytes);
  return bytes;
}

inline Bytes acknowledgement(PacketType type, mqtt::PacketId packet_id) {
  Bytes bytes;
  mqtt::encode_ack(bytes, Version::v5, type, packet_id, mqtt::ReasonCode::success);
  return bytes;
}

struct Bench {
  Bench() { core.begin_turn(now, 1'000, 1'000); }

  void turn(StoreMillis store) {
    now = now + Seconds{1};
    core.begin_turn(now, store, store);
    core.end_turn();
  }
  void hear(BytesView bytes) {
    do {  // What it does not read at once comes again when it wants it.
      bytes.remove_prefix(core.front().receive(id, bytes));
      core.end_turn();
    } while (!std::exchange(core.output().resumed, {}).empty());
  }
  void commit_once(std::optional<Errc> failure = {}) {
    core.on_committed(test::outcomes_of(core, journal, failure));
    core.end_turn();
  }
  void commit() {
    while (!core.output().units.empty()) commit_once();
  }
  void connect(std::uint32_t session_expiry, std::uint16_t receive_maximum = 10) {
    core.front().opened(id, Peer{"here"});
    connect_only(session_expiry, receive_maximum);
    commit();
  }
  void connect_only(std::uint32_t session_expiry, std::uint16_t receive_maximum = 10) {
    mqtt::Connect packet;
    packet.version = Version::v5;
    packet.client_id = device;
    packet.clean_start = session_expiry == 0;
    packet.session_expiry_interval = session_expiry;
    packet.receive_maximum = receive_maximum;
    Bytes bytes;
    mqtt::encode(packet, bytes);
    hear(bytes);
  }
  void subscribe() { hear(subscribe_packet()); }
  void acknowledge(PacketType type, mqtt::PacketId packet_id) {
    hear(acknowledgement(type, packet_id));
  }
  void reply(BytesView command, Qos qos) {
    mqtt::PublishHead head;
    head.qos = qos;
    head.packet_id = 7;
    Bytes bytes;
    const Bytes topic = "vehicles/car1/commands/" + Bytes{command} + "/reply";
    mqtt::encode_publish(bytes, Version::v5, head, topic, {}, succeeded);
    hear(bytes);
  }
  void submit(BytesView command, StoreMillis expires_at = 60'000) {
    submit(command, "", expires_at);
  }
  void submit(BytesView command, BytesView group, StoreMillis expires_at = 60'000) {
    NewCommand wanted;
    wanted.group = Bytes{group};
    wanted.device = Bytes{device};
    wanted.id = Bytes{command};
    wanted.name = "unlock";
    wanted.payload = "null";
    wanted.expires_at = wanted.expires_wall = expires_at;
    core.lanes().submit(wanted, 1);
    core.end_turn();
  }
  CommandState state(BytesView command) {
    const auto* const row = lane().ledger().find(device, command);
    REQUIRE(row != nullptr);
    return state_of(*row);
  }
  LaneState& lane() { return core.lanes().lane(cluster::lane_of(device)); }
  // The packets of one kind since the last call, by packet id and reason; all others are forgotten.
  std::vector<std::pair<mqtt::PacketId, mqtt::ReasonCode>> said(PacketType type) {
    std::vector<std::pair<mqtt::PacketId, mqtt::ReasonCode>> list;
    Bytes* const output = core.front().output(id);
    const Bytes bytes = output == nullptr ? Bytes{} : std::exchange(*output, {});
    BytesView rest = bytes;
    mqtt::Frame frame;
    while (mqtt::next_frame(rest, 0, frame) == mqtt::Framing::complete) {
      rest.remove_prefix(frame.size);
      if (mqtt::type_of(frame) != type) continue;
      mqtt::Publish publish;
      mqtt::Ack ack;
      if (type == PacketType::publish) {
        REQUIRE(decode_publish(frame, Version::v5, publish) == mqtt::DecodeError::none);
        list.emplace_back(publish.packet_id, mqtt::ReasonCode::success);
      } else {
        REQUIRE(decode_ack(frame, Version::v5, ack) == mqtt::DecodeError::none);
        list.emplace_back(ack.packet_id, ack.reason);
      }
    }
    return list;
  }

  Instant now{Duration{1'000'000}};
  FilterIndex routes;
  OpenGate gate;
  RuleSet rules;
  ShardCore core{ShardSettings{}, routes, gate, rules, Rng{1}};
  std::uint64_t journal = 0;
};

inline constexpr std::uint32_t for_ever = 0xffffffff;

}  // namespace naru::broker::command_dialogue
