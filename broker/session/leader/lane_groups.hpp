// broker/session/leader/lane_groups.hpp
//
// LaneGroups leads groups: who is a member, and which member gets the next message (group.hpp). And
// it does what a lane has to do for its own sessions that are members, wherever their group is led.
//
// Sans-IO. Lives on one shard. Owned by LaneParts.
// Bounded by: members and sessions there are, and what each may hold.
// Spec: MQTT 5.0 section 4.8.2.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "broker/session/leader/lane_clients.hpp"
#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

struct LaneParts;

// Distinguishes the consecutive connections of a session. It is never 0.
inline std::uint16_t connection_tag(const Session& session) {
  return static_cast<std::uint16_t>(session.epoch % UINT16_MAX + 1);
}

class LaneGroups {
 public:
  LaneGroups(LaneContext& context, LaneParts& parts) : context_(context), parts_(parts) {}

  // ---- of both: what the cursor of a session or group has to say first ----
  bool cursor_begins(Session& session);  // True: somebody waits for it.
  void cursor_committed(Session& session);
  void cursor_failed(Session& session);

  // ---- of groups ----
  void on(hop::GroupMember& member);
  void on(const hop::GroupAnswer& answer);
  // Lends what waits to those whose turn it is.
  void dispatch(LaneState& lane, Session& session);
  // Offers a QoS 0 message to the next connected member, also after a member has declined it.
  void pass_on(Session& session, const Carried& message, std::uint8_t options);
  // A PUBREC that waited until no other member can get its message: its PUBREL may go out.
  void confirm(const hop::GroupAnswer& answer);
  // Its record was not written, and these waited for it: tried again by retry().
  void failed(const Bytes& client_id, std::deque<ClientHop> waiting);
  void retry();

  // ---- of both: nodes and lanes that come and go ----
  // A node cannot be reached any more: what members there hold with QoS 1 is for others. A client
  // may know what it has of QoS 2, so that waits until the node can say.
  void lose(MemberNumber node);
  // It can be: its groups hear of our sessions again, and we ask what its members have of ours.
  void find(MemberNumber node);
  // The same for lanes that have changed their home.
  void leaders_changed(const ClusterView& before);

  void started();   // All lanes have begun.
  void reopened();  // Some lanes were closed, and have missed all that.
  // Asks every shard of the cluster what its members hold. A shard has announced its members before
  // it answers.
  void ask_everybody();
  // Returns true if every shard has answered, and the groups of all announced members are
  // committed.
  bool has_all_members() const;
  // What sessions here hold. False: something is on its way to the disk, and the question will come
  // again behind that.
  bool find_lent(hop::LentQuery& query, hop::LentFound& found);
  void on(const hop::LentFound& found);

  // ---- of sessions that are members ----
  void on(const hop::GroupTaken& taken);
  void answer(const hop::GroupAnswer& answer);
  // The client of a session cannot take a message; it is another member's then. False: no group
  // has lent it.
  bool refuse_lent(LaneState& lane, Session& session, std::uint64_t number);
  void tell(MemberState state, LaneId lane, SessionNumber session, const storage::FilterRow& row);
  // It has connected, or is away.
  void tell_all(LaneState& lane, Session& session);
  // What of its lent messages has come to an end, in whatever way.
  void settle_lent(Session& session);
  // Its client has gone. Another member may have what it has not acknowledged, QoS 2 when the next
  // cursor says so; but a QoS 2 message that it may have seen waits for it, under the id it knows,
  // as long as the session lives.
  void give_back_lent(LaneState& lane, Session& session);
  void restart(LaneState& lane, Session& session);

  // Call for a group's session, and for one that is a member or holds a group's message. Only those
  // are visited when a leader changes.
  void track(LaneId lane, SessionNumber session) { tracked_[lane].insert(session); }
  void on_session_ended(LaneId lane, SessionNumber session) { tracked_[lane].erase(session); }

 private:
  // A connected session with a group's message that has not been sent yet.
  struct Backlog {
    std::uint64_t acked_through = 0;  // At the time `since`.
    StoreMillis since = 0;
  };
  void recall_from_stalled_members();
  // Takes a message out of the session's queue, and answers its group.
  void requeue(LaneState& lane, Session& session, std::uint64_t number,
               const hop::GroupAnswer& reply);

  using IsHolder = std::function<bool(const Group::Holder&)>;
  void each_group(const std::function<void(LaneState&, Session&)>& visit);
  Place place_of_holder(const Group::Holder& holder) const;
  bool can_reach(Place place) const;
  void lose(const IsHolder& is_gone);
  void lose_unreachable();
  void wait_for_members();  // Some may still say that they are that, and what they have.
  std::vector<Session*> tracked_in(LaneState& lane) const;  // By number.
  void ask(Place place);
  void doubt(LaneState& lane, Session& session);
  void settle();
  void tell_groups(const std::function<bool(LaneId)>& is_led_anew);
  void open(const Bytes& client_id, hop::GroupMember& member);
  void end(LaneState& lane, Session& session);
  PublisherAffinity& affinity_of(Group& group) const;  // Creates it on first use.
  // Returns the next turn of the strategy by_publisher, and fetches the messages that it must read.
  Group::Turn next_by_publisher(LaneState& lane, Session& session);
  // Returns true while shards announce their members after a change of leader, for a few seconds at
  // most.
  bool is_collecting_members() const;
  void lend(LaneState& lane, Session& session, std::uint64_t number, Group::Member& to);
  void to_member(const Group::Member& to, Carried message, int options);

  LaneContext& context_;
  LaneParts& parts_;
  LaneLocal<TextMap<std::deque<ClientHop>>> failed_{context_.leading};
  LaneLocal<std::set<SessionNumber>> tracked_{context_.leading};
  std::vector<std::pair<LaneId, SessionNumber>> stalled_;
  std::map<std::pair<LaneId, SessionNumber>, Backlog> backlogs_;
  std::uint64_t questions_ = 0;
  std::map<Place, std::uint64_t> asked_;  // Who is to answer which; 0: to be asked again.
  StoreMillis doubts_until_ = 0;          // Somebody may hold what nobody has spoken of yet; 0: no.
};

}  // namespace naru::broker
