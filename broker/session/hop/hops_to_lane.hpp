// broker/session/hop/hops_to_lane.hpp
//
// What fronts (and, at the end, lanes) say to lanes. See broker/session/hop/hop.hpp.
//
// Sans-IO values; all can be encoded. Frozen like records: they go from node to node.
#pragma once

#include "broker/session/hop/hop_values.hpp"

namespace naru::broker::hop {

// Set in Attach::protocol by a client that has not chosen its id, and only publishes so far. If its
// user has a persistent session under that id, the lane leaves everything as it is.
inline constexpr std::uint8_t spares_session = 0x40;

struct Attach {
  ConnectionId connection = 0;
  Bytes client_id, identity, address;
  std::uint8_t protocol = 4;  // As in storage::SessionRow.
  bool clean_start = true;
  std::uint32_t expiry_s = 0;
  std::uint16_t receive_maximum = 0;
  std::uint16_t keep_alive_s = 0;
  std::optional<storage::WillRow> will;
  template <class Archive>
  void fields(Archive& a) {
    a(connection, client_id, identity, address, protocol, clean_start, expiry_s, receive_maximum,
      keep_alive_s, will);
  }
};
struct Detach {
  ConnectionId connection = 0;
  Bytes client_id;
  bool publish_will = true;
  std::uint8_t reason = 0;
  std::optional<std::uint32_t> expiry_s;  // Changed by DISCONNECT.
  template <class Archive>
  void fields(Archive& a) {
    a(connection, client_id, publish_will, reason, expiry_s);
  }
};
struct Subscribe {
  LaneId lane = 0;
  ConnectionId connection = 0;
  SessionNumber session = 0;
  std::uint16_t packet_id = 0;
  std::vector<storage::FilterRow> filters;  // Those granted.
  Bytes codes;                              // Of the whole SUBACK.
  template <class Archive>
  void fields(Archive& a) {
    a(lane, connection, session, packet_id, filters, codes);
  }
};
struct Unsubscribe {
  LaneId lane = 0;
  ConnectionId connection = 0;
  SessionNumber session = 0;
  std::uint16_t packet_id = 0;
  std::vector<Bytes> filters;
  template <class Archive>
  void fields(Archive& a) {
    a(lane, connection, session, packet_id, filters);
  }
};
struct PublishTo {
  Carried message;
  std::vector<Delivery> deliveries;
  Repeat repeat = Repeat::none;
  ReplyTo reply;
  template <class Archive>
  void fields(Archive& a) {
    a(message, deliveries, repeat, reply);
  }
};
// The last two: the front has not sent it, for the client's limit or its rights.
enum class AckKind : std::uint8_t { puback, pubrec, pubrec_refused, pubcomp, too_large, unfit };
struct QueueAck {
  LaneId lane = 0;
  SessionNumber session = 0;
  std::uint64_t epoch = 0;
  std::uint16_t packet_id = 0;
  AckKind kind = AckKind::puback;
  template <class Archive>
  void fields(Archive& a) {
    a(lane, session, epoch, packet_id, kind);
  }
};
struct Receive {  // A QoS 2 PUBLISH of a persistent session.
  LaneId lane = 0;
  ConnectionId connection = 0;
  SessionNumber session = 0;
  std::uint16_t packet_id = 0;
  bool durable = false;
  Carried message;
  template <class Archive>
  void fields(Archive& a) {
    a(lane, connection, session, packet_id, durable, message);
  }
};
struct Release {  // Its PUBREL.
  LaneId lane = 0;
  ConnectionId connection = 0;
  SessionNumber session = 0;
  std::uint16_t packet_id = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(lane, connection, session, packet_id);
  }
};
struct StreamAppend {
  LaneId lane = 0;
  Bytes stream, key;
  std::uint8_t note = 0;
  Bytes note_text;  // The rule, and more where there is a note: broker/rules/stream_note.hpp.
  Carried message;
  Repeat repeat = Repeat::none;
  ReplyTo reply;
  // If set, the message is also a report, with this note_text; see joined_report.hpp.
  Bytes report_note{};
  void fields(Encoder& a) {
    a(lane, stream, key, note, note_text, message, repeat, reply);
    if (!report_note.empty()) a(report_note);
  }
  void fields(Decoder& a) {
    a(lane, stream, key, note, note_text, message, repeat, reply);
    if (!a.empty()) a(report_note);
  }
};
struct CommandOffer {  // A clean session has subscribed to its commands.
  Bytes device;
  ConnectionId connection = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(device, connection);
  }
};
struct CommandAcked {  // By a clean session; or, first, handed to it.
  Bytes device, id;
  bool sent = false;
  template <class Archive>
  void fields(Archive& a) {
    a(device, id, sent);
  }
};
struct CommandReply {
  Bytes device, id;
  storage::CommandState state = storage::CommandState::succeeded;
  Bytes result;
  ReplyTo reply;
  template <class Archive>
  void fields(Archive& a) {
    a(device, id, state, result, reply);
  }
};
// Says whether the replies of an MQTT 3 client can reach the broker; see UnheardDevices.
struct ReplyPath {
  enum class Event : std::uint8_t { held, qos0_reply, acknowledged_reply };
  Bytes client_id;
  ConnectionId connection = 0;
  Event event = Event::held;
  template <class Archive>
  void fields(Archive& a) {
    a(client_id, connection, event);
  }
};

// ---- lane -> lane -------------------------------------------------------------------------------
struct OriginForget {
  storage::OriginForgotten origin;
  template <class Archive>
  void fields(Archive& a) {
    a(origin);
  }
};

}  // namespace naru::broker::hop
