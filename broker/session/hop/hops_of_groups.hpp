// broker/session/hop/hops_of_groups.hpp
//
// What fronts and lanes say to the lane of a group, and it to them. See broker/session/hop/hop.hpp.
//
// Sans-IO values; all can be encoded. Frozen like records: they go from node to node.
#pragma once

#include "broker/session/hop/hop_values.hpp"

namespace naru::broker {

// A place in a group's queue. number == 0: none.
struct GroupPlace {
  LaneId lane = 0;
  SessionNumber group = 0;
  std::uint64_t number = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(lane, group, number);
  }
};

// What a member holds of a group's.
struct Lent {
  GroupPlace place;
  bool is_received = false;  // Its client has said PUBREC, and GroupTaken is still to come.
};

enum class MemberState : std::uint8_t { connected, away, left };
enum class AnswerKind : std::uint8_t {
  done,      // The client has it, or it needs nobody any more.
  received,  // PUBREC: GroupTaken when the group has noted that.
  returned,  // Another member is to have it.
  unfit,     // This client cannot have it: too large, or not its right.
  failed,    // There was no room to store it.
  absent,    // As returned; the member is not connected, whatever the group has heard of it.
  held,      // In LentFound alone.
  stalled,   // As returned; the member stays connected and misses a turn. From format version 3.
};

namespace hop {

// Of a connection with a clean session, or of a session: it is a member, or no longer.
struct GroupMember {
  Bytes group;  // $share/NAME/FILTER
  Route::Kind kind = Route::Kind::connection;
  std::uint16_t place = 0;
  std::uint64_t owner = 0;
  MemberState state = MemberState::connected;
  std::uint8_t options = 0;
  std::uint32_t subscription_id = 0;
  std::uint16_t window = 0;
  ConnectionId reply = 0;  // Waits for GroupJoined; 0: nobody.
  std::uint16_t packet_id = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(group, kind, place, owner, state, options, subscription_id, window, reply, packet_id);
  }
};
struct GroupJoined {
  ConnectionId connection = 0;
  std::uint16_t packet_id = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(connection, packet_id);
  }
};
struct GroupLend {  // To a connection with a clean session.
  ConnectionId connection = 0;
  GroupPlace place;
  std::uint8_t options = 0;
  Carried message;
  std::vector<std::uint32_t> subscription_ids;
  template <class Archive>
  void fields(Archive& a) {
    a(connection, place, options, message, subscription_ids);
  }
};
struct GroupAnswer {
  GroupPlace place;
  AnswerKind kind = AnswerKind::done;
  // Who says so: a connection, or a session and its queue number. Neither: whoever holds it.
  ConnectionId connection = 0;
  std::uint16_t packet_id = 0;
  LaneId lane = 0;
  SessionNumber session = 0;
  std::uint64_t number = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(place, kind, connection, packet_id, lane, session, number);
  }
};
struct GroupTaken {  // PUBREL may go out.
  ConnectionId connection = 0;
  std::uint16_t packet_id = 0;
  LaneId lane = 0;
  SessionNumber session = 0;
  std::uint64_t number = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(connection, packet_id, lane, session, number);
  }
};

// Who leads groups asks what members at a place hold of them: where a link or a node was lost, so
// was what it carried, and a lane that begins has nobody's word yet.
struct LentQuery {
  Place to = 0;
  std::uint64_t number = 0;
  std::vector<LaneId> lanes;  // Of the groups.
  bool has_waited = false;    // For what was on its way to the disk there.
  template <class Archive>
  void fields(Archive& a) {
    a(to, number, lanes, has_waited);
  }
};
struct LentFound {
  Place by = 0;
  std::uint64_t number = 0;
  std::vector<LaneId> lanes;  // Whose sessions it speaks for, in order.
  std::vector<GroupAnswer> held;
  template <class Archive>
  void fields(Archive& a) {
    a(by, number, lanes, held);
  }
};

}  // namespace hop

inline hop::GroupAnswer answer_of(const GroupPlace& place, AnswerKind kind, LaneId lane = 0,
                                  SessionNumber session = 0) {
  return {place, kind, 0, 0, lane, session, 0};
}

}  // namespace naru::broker
