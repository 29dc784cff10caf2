// broker/bridge/relay.hpp
//
// Relay carries publishes and their acknowledgements between two MQTT connections of one bridge.
// A publish keeps its packet id on the way, and an acknowledgement goes to one side only when it
// came from the other: so nothing is lost, and as long as both sessions last QoS 2 is exactly
// once, though the relay itself keeps nothing on disk.
//
//   from               relay                to
//   PUBLISH id  --->  new topic  --->  PUBLISH id
//   PUBACK id   <---             <---  PUBACK id
//   QoS 2: PUBREC back, PUBREL on, PUBCOMP back, each with the same id
//
// A publish beyond the window of the other side is parked here until there is room for it: the
// acknowledgements that make room come behind it on the same connection. QoS 0 needs no room, and
// is parked only after another publish of its topic.
//
// Sans-IO:    whole packets in, bytes out in output().
// Lives on:   one thread. Not thread-safe.
// Owned by:   BridgeCore. The settings must outlive it.
// Bounded by: has_room(): at most output_most bytes wait for one side, and a packet; ids by the
//             windows of both sides. Parked publishes by what their sender has under way at a
//             time, and by parked_most bytes where no acknowledgement can come behind them.
// Spec:       MQTT 3.1.1 and 5.0, sections 3.3 to 3.7, 4.3.
#pragma once

#include <deque>
#include <map>
#include <utility>

#include <boost/unordered/unordered_flat_set.hpp>

#include "broker/bridge/bridge_settings.hpp"
#include "broker/bridge/command_relay.hpp"
#include "broker/bridge/remote_filters.hpp"
#include "broker/bridge/send_pace.hpp"
#include "broker/mqtt/decoder.hpp"
#include "broker/mqtt/topic_aliases.hpp"

namespace naru::broker {

struct RelayCounters {
  std::uint64_t sent = 0, received = 0;  // Publishes to and from the remote broker.
  std::uint64_t dropped = 0;             // They could not cross: too large, refused, without rule.
  std::uint64_t repeated = 0;            // They had been here before.
};

class Relay {
 public:
  explicit Relay(const BridgeSettings& settings) : settings_(settings), filters_(settings.topics) {}

  // A new connection on that side; what its broker says of itself.
  void begin(Side side, mqtt::Version version, const mqtt::Connack& connack);
  // Both sides are there: what one of them has forgotten is brought to its end.
  // `has_old_filters` is set if an earlier connection has had all local filters.
  void begin_relaying(Instant now, bool has_old_filters);
  void on_connect_sent(Instant now) { connected_at_ = now; }  // To the remote broker.
  void end(Side side);

  // Empty: fine, else why both connections must end.
  Bytes on_publish(Side from, const mqtt::Frame& frame, Instant now);
  Bytes on_ack(Side from, const mqtt::Frame& frame, Instant now);
  // Each stays in the local queue until on_dead_letter() says that it is stored.
  std::vector<Undeliverable> take_undeliverable() { return std::exchange(undeliverable_, {}); }
  void on_dead_letter(mqtt::PacketId id, mqtt::Qos qos);
  CommandRelay& commands() { return commands_; }
  const CommandRelay& commands() const { return commands_; }

  // False: what comes from that side has to wait.
  bool has_room(Side from) const;
  Bytes& output(Side side) { return legs_[place(side)].output; }
  const Bytes& output(Side side) const { return legs_[place(side)].output; }
  mqtt::Version version(Side side) const { return legs_[place(side)].version; }
  // Whether that broker knew the bridge's session when the connection began.
  bool session_present(Side side) const { return legs_[place(side)].session_present; }
  bool remote_takes_ids() const { return remote_takes_ids_; }  // Subscription Identifiers.
  RemoteFilters& remote_filters() { return filters_; }
  const RelayCounters& counters() const { return counters_; }
  // What was dropped since it was asked last, one of them, as a sentence; empty: nothing.
  Bytes take_drop() { return std::exchange(drop_, {}); }

 private:
  using Ids = boost::unordered_flat_set<mqtt::PacketId>;

  struct Parked {
    std::uint8_t first_byte = 0;
    std::size_t size = 0;  // Of the whole packet.
    Bytes body;
    Instant since;
    bool is_backlog = false;    // Set if BacklogWatch counts it.
    bool is_too_large = false;  // Set if only a notice was sent in its place.

    mqtt::Frame frame() const { return {first_byte, body, size}; }
  };

  struct Leg {
    mqtt::Version version = mqtt::Version::v5;
    mqtt::Qos qos_max = mqtt::Qos::exactly_once;
    bool retain_available = true;
    bool session_present = false;
    std::uint32_t packet_size_max = 0;  // 0: none.
    std::uint16_t window = 0;           // Publishes it takes at a time.
    Bytes node;                         // The id of a node of ours; empty: another broker.
    bool is_granted = false;            // It speaks mqtt/gateway_protocol.hpp.
    TopicAliases aliases;
    Bytes output;
    // Ids of publishes that came from here:
    Ids open;                   // Not acknowledged yet.
    Ids lowered;                // QoS 2 here, QoS 1 on the other side.
    Ids answered;               // They go no further: their PUBREL is answered here.
    Ids owed;                   // The other side has them and waits for PUBREL.
    Ids settling;               // PUBREL was sent in place of a broker that forgot them.
    std::deque<Parked> parked;  // Publishes; there are some only while the window is full.
    std::size_t parked_bytes = 0;
    std::map<Bytes, std::size_t, std::less<>> parked_topics;  // How many each topic has.
  };

  static std::size_t place(Side side) { return static_cast<std::size_t>(side); }
  Leg& leg(Side side) { return legs_[place(side)]; }
  bool is_window_full(Side from) const;  // Of the other side, by what came from this one.
  bool must_park(Side from, const mqtt::Publish& publish) const;
  Bytes park(Side from, const mqtt::Frame& frame, BytesView topic);
  void forward(Side from, const mqtt::Publish& publish, const mqtt::Frame& frame);
  void send_parked(Side from);
  void note_parked();
  // Replaces the receipt of a local message with what the remote broker must know of its age.
  void add_timing(const mqtt::Publish& publish, bool is_granted, Bytes& properties) const;
  void keep_until_answered(mqtt::PacketId id, const mqtt::Frame& frame, bool is_backlog);
  bool has_queued(const mqtt::Publish& publish) const;
  // Sends a notice in place of a local message. Returns true if the remote broker will answer it.
  bool send_drop_notice(const mqtt::Publish& publish, const Bytes& topic, const mqtt::Frame& frame);
  // Returns the properties that were sent, valid until the next call; empty if it is too large.
  std::optional<BytesView> carry(Side from, const mqtt::Publish& publish, const Bytes& topic);
  void drop(Side from, const mqtt::Publish& publish, BytesView why);
  void answer(Side from, const mqtt::Publish& publish);
  // `sent` is null unless the message came from this broker.
  Bytes refused(Side by, mqtt::PacketType type, const mqtt::Ack& ack, const Parked* sent);
  void acknowledge(Side side, mqtt::PacketType type, mqtt::PacketId id);
  BytesView passing_properties(Side from, const mqtt::Publish& publish);
  void on_taken(Side by, mqtt::PacketType type, mqtt::PacketId id);
  void on_pubrel(Side from, mqtt::PacketId id);

  const BridgeSettings& settings_;
  RemoteFilters filters_;
  bool remote_takes_ids_ = false;
  Leg legs_[2];
  CommandRelay commands_{settings_, output(Side::remote)};
  // The publishes that an MQTT 5 broker has neither accepted nor rejected yet.
  std::map<mqtt::PacketId, Parked> sent_;
  SendPace pace_;  // Of those. It applies only where commands and replies must get ahead.
  std::vector<Undeliverable> undeliverable_;
  Instant now_, connected_at_;
  bool repeats_retained_ = false;  // Set if the remote broker may have the retained messages.
  RelayCounters counters_;
  Bytes drop_;
  Bytes scratch_;  // Properties of the publish that was carried last.
};

}  // namespace naru::broker
