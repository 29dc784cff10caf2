// broker/session/state/group.hpp
//
// Group is what the leader of a group's lane knows of a shared subscription beyond its queue: who
// its members are, who holds which message, and whose turn it is.
//
// A group is a session of its own, in the lane of its name: it has one filter and a queue, and is
// kept, read back and copied like any other. A message waits in that queue until a member has it:
//
//   waiting --lend--> held by a member --PUBACK, or PUBREC--> done --commit--> (PUBREL)
//      ^                    |
//      +--- given back -----+   its connection or session ended first
//
// Sans-IO. Lives on the shard that owns the lane; not thread-safe. Owned by its Session.
// Bounded by: member_window() messages a member; members by the connections and sessions there are.
// Spec: MQTT 5.0 section 4.8.2.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "broker/session/context/group_identity.hpp"
#include "broker/session/hop/hops_of_groups.hpp"
#include "broker/session/state/after_cursor.hpp"
#include "broker/session/state/session_queue.hpp"

namespace naru::broker {

class PublisherAffinity;

class Group {
 public:
  struct Member {
    hop::GroupMember says;
    std::uint32_t holds = 0;
    std::uint32_t serial = 0;  // Rises in the order of joining.
    bool connected() const { return says.state == MemberState::connected; }
    bool has_capacity() const { return connected() && holds < says.window; }
  };

  struct Holder {
    Route::Kind kind = Route::Kind::rule;  // A rule: nobody knows yet.
    std::uint64_t owner = 0;
    std::uint16_t place = 0;
    auto operator<=>(const Holder&) const = default;
  };
  using Holders = std::vector<Holder>;  // In order.

  Group();
  ~Group();

  static Holder holder_of(const Member& member);
  Member* find(const Holder& holder);  // Null if the holder is not a member.
  std::span<Member> members() { return members_; }
  // Returns nothing if the message is not held.
  std::optional<Holder> find_holder(std::uint64_t number) const;
  // Returns the members that cannot take the message.
  const Holders& refused_by(std::uint64_t number) const;

  // Takes over what a member says of itself.
  void put(hop::GroupMember member);
  bool empty() const { return members_.empty(); }
  std::size_t size() const { return members_.size(); }
  bool has_taker() const;  // With room.
  // Of QoS 0: the next in turn among those who are connected. Null: there is none.
  Member* next_connected();
  // Returns the next connected member that has not had the offer, or null after a whole round.
  const Member* next_after(const GroupOffer& offer) const;

  // A message that nobody holds and who is to have it, the next in turn of those with room for it.
  struct Turn {
    std::uint64_t number = 0;  // 0: nothing can be lent now.
    Member* to = nullptr;      // Null: none of the members can take this message, now or later.
  };
  // While `awaits_members` is set, a message that no known member can take keeps waiting.
  Turn next_turn(const SessionQueue& queue, bool awaits_members = false);
  bool has_refusals() const { return !unfit_.empty(); }
  // Makes this member the last to get a message.
  void skip_turn(const Holder& holder);
  void pass_turn(const Member& had);
  // question: the number of the last one that members were asked before.
  void lend(std::uint64_t number, Member& to, std::uint64_t question);
  // A former leader may have dispatched the messages up to this number.
  void may_have_lent(std::uint64_t number) { lent_through_ = std::max(lent_through_, number); }
  // Returns false if no member can have the message. An answer about it is then about an earlier
  // message with the same number, from before a restore.
  bool may_be_known(std::uint64_t number) const { return number <= lent_through_; }
  // Held, and not by whoever says so.
  bool is_anothers(std::uint64_t number, const Holder& holder) const;
  // Whoever says so holds it; nothing changes where another member does.
  void hold(std::uint64_t number, const Holder& holder, std::uint64_t question);
  // What such holders have, in order; without what they were lent or have said to hold since that
  // question.
  std::vector<std::uint64_t> held_by(const std::function<bool(const Holder&)>& is_one,
                                     std::uint64_t question) const;
  bool is_held(std::uint64_t number) const { return held_.contains(number); }
  // Nobody holds it any more. False: nobody did.
  bool take_back(std::uint64_t number);
  // Whoever holds it is not connected. Before take_back().
  void miss_holder(std::uint64_t number);
  void give_back(std::uint64_t number);
  // Whoever holds it cannot take it: it is for the others. Before take_back().
  void refuse(std::uint64_t number);
  void forget(std::uint64_t number);

  // Members that cannot be reached any more: a connection is one no longer, a session is away.
  void lose(const std::function<bool(const Holder&)>& is_gone);
  // Members that will say anew whether they are that.
  void forget(const std::function<bool(const Holder&)>& is_one);

  bool stalled = false;                    // A member's lane found no room: to be tried again.
  AfterCursor<hop::GroupAnswer> receipts;  // PUBRECs whose PUBREL waits for a cursor.
  // Replaces next_turn() and next_connected() for the strategy by_publisher; otherwise null.
  std::unique_ptr<PublisherAffinity> affinity;

 private:
  struct Holding {
    Holder by;
    std::uint64_t question = 0;
  };
  template <class Fits>
  Member* next_member(const Fits& fits);
  void forget_returned(std::uint64_t number);
  void may_fit_again(const Holder& member);

  std::vector<Member> members_;
  std::uint32_t joins_ = 0;
  std::size_t turn_ = 0;
  std::uint64_t next_ = 1;  // All before it was lent, or is done.
  std::uint64_t lent_through_ = 0;
  // What was lent and came back, by who cannot take it.
  std::map<Holders, std::set<std::uint64_t>> returned_;
  boost::unordered_flat_map<std::uint64_t, Holding> held_;
  boost::unordered_flat_map<std::uint64_t, Holders> unfit_;  // Who cannot take a message.
};

// Who says so. Of the kind of a rule: it has not said.
Group::Holder holder_of(const hop::GroupAnswer& answer);

}  // namespace naru::broker
