// broker/session/hop/hops_of_mappings.hpp
//
// The hops that carry a mapped command; broker/fleet/mapping/lane_mappings.hpp has their order. The
// last two belong to mapped_presence.hpp.
//
// Values that are sent between nodes, so their fields never change.
#pragma once

#include "broker/session/hop/hop_values.hpp"

namespace naru::broker::hop {

// From a front to the lane of a client that has connected or subscribed.
struct RecipientReady {
  Bytes client_id;
  template <class Archive>
  void fields(Archive& a) {
    a(client_id);
  }
};

// To the lane of the client that is to get the command.
struct RecipientQuery {
  Bytes device, id, topic;
  Bytes via;  // That client's id and user name. Empty if it is the device.
  std::uint32_t payload_bytes = 0;

  const Bytes& client_id() const { return via.empty() ? device : via; }
  template <class Archive>
  void fields(Archive& a) {
    a(device, id, topic, via, payload_bytes);
  }
};

// From there to the client's front.
struct RecipientCheck {
  ConnectionId connection = 0;
  RecipientQuery query;
  bool has_session_filter = false;  // Set if its persistent session subscribes to the topic.
  template <class Archive>
  void fields(Archive& a) {
    a(connection, query, has_session_filter);
  }
};

// To the device's lane.
struct RecipientAnswer {
  Bytes device, id;
  ConnectionId connection = 0;
  Bytes obstacle;  // A sentence for `queued_reason`. Empty if the connection can take the command.
  template <class Archive>
  void fields(Archive& a) {
    a(device, id, connection, obstacle);
  }
};

// The front writes it with QoS 0, so no session can queue it or send it again.
struct MappedCommand {
  ConnectionId connection = 0;
  Carried message;
  template <class Archive>
  void fields(Archive& a) {
    a(connection, message);
  }
};

// To the lane of the program that a mapping's `via` names.
struct ProgramQuery {
  LaneId lane = 0;  // Any lane that the asking shard leads. The answer goes to its leader.
  Bytes program;
  template <class Archive>
  void fields(Archive& a) {
    a(lane, program);
  }
};

struct ProgramAnswer {
  LaneId lane = 0;
  Bytes program;
  ConnectionId connection = 0;  // 0 unless the program is connected and authenticated.
  Bytes address{};
  std::uint8_t protocol = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(lane, program, connection, address, protocol);
  }
};

}  // namespace naru::broker::hop
