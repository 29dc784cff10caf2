// broker/session/state/publisher_affinity.hpp
//
// PublisherAffinity is the dispatch policy `by_publisher` of a shared subscription. It chooses the
// next message and its member so that each publisher's messages are processed in order.
//
// Rendezvous hashing gives each publisher a member, so a new leader makes the same choice without
// stored state. A message waits while another member holds messages of its publisher. The policy
// reads past waiting messages to serve the other members.
//
// No IO. Lives on the shard of the group's lane. Owned by its Group.
// Bounded by: the messages that members hold, plus waiting_max messages or waiting_bytes_max.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "broker/session/state/group.hpp"

namespace naru::broker {

class PublisherAffinity {
 public:
  static constexpr std::size_t waiting_max = 4'096;
  static constexpr std::uint64_t waiting_bytes_max = 8u << 20;
  // An offline member keeps the QoS 2 messages that it was sent, and requeues the others only after
  // a commit. The group cannot tell the two apart, so their publishers wait this long.
  static constexpr StoreMillis offline_wait = 5'000;
  // A member whose unsent messages were recalled is every publisher's last choice for this long.
  static constexpr StoreMillis demotion_time = 60'000;

  PublisherAffinity(Group& group, StoreMillis now) : group_(group), now_(now) {}

  // Like Group::next_turn(). A turn that the caller does not carry out is returned again.
  Group::Turn next_turn(SessionQueue& queue, bool awaits_members);
  // Returns the message that must be in memory before next_turn() can read on, or 0.
  std::uint64_t next_unread(const SessionQueue& queue) const;
  bool has_read(std::uint64_t number) const { return number <= read_through_; }
  // Returns the member for a QoS 0 message, or null if no member is connected.
  const Group::Member* member_for(const storage::MessageView& message) const;

  // Call before the group takes the message back.
  void on_answer(std::uint64_t number, AnswerKind kind);
  void on_holder_changed(std::uint64_t number) { changed_.push_back(number); }
  void on_members_changed();
  // Call about once a second, and then dispatch. Ends the waits that have run out.
  void tick(StoreMillis now);

 private:
  using Key = std::uint32_t;  // A publisher's hash. Publishers that collide are treated as one.

  // A message that has been read, and is still queued or held.
  struct Tracked {
    Key publisher = 0;
    std::uint32_t size = 0;
    bool is_qos2 = false;
    std::optional<Group::Holder> holder;  // Empty while the message waits.
    // Set when the holder is first seen offline; cleared when the holder changes.
    std::optional<StoreMillis> interrupted_at;
  };
  struct Backlog {
    std::set<std::uint64_t> waiting;  // Without the messages that no connected member can take.
    std::map<std::uint64_t, const Tracked*> held;  // Points into messages_.
  };
  struct Load {
    std::set<std::uint64_t> ready;  // Candidates, which are checked again before their dispatch.
    std::uint64_t held_bytes = 0;
    bool is_paused = false;  // Set when the member had no capacity; cleared by tick().
  };

  void read_ahead(SessionQueue& queue);
  void apply_changes(const SessionQueue& queue);
  // Copies the message's state from the group and the queue.
  void refresh(std::uint64_t number, const SessionQueue& queue);
  void add_to_backlog(std::uint64_t number, const Tracked& message);
  void remove_from_backlog(std::uint64_t number, const Tracked& message);
  // Returns the publisher's next turn, whatever the member's capacity.
  Group::Turn plan(Key publisher, bool awaits_members);
  bool keeps_order(const Backlog& backlog, std::uint64_t number, const Group::Member& to) const;
  Group::Member* choose_member(Key publisher, const Group::Holders& refusers) const;
  bool is_connected(const Group::Holder& holder) const;

  Group& group_;
  StoreMillis now_;
  std::map<std::uint64_t, Tracked> messages_;  // By queue number, at most read_through_.
  std::map<Key, Backlog> backlogs_;
  std::map<Group::Holder, Load> loads_;
  std::map<Group::Holder, StoreMillis> demoted_until_;
  std::vector<std::uint64_t> changed_;  // Messages that need refresh().
  std::set<Key> unplanned_;             // Publishers that need plan().
  bool replans_all_ = false;  // Set by a tick or a change of members; cleared by apply_changes().
  std::uint64_t read_through_ = 0;
  std::uint64_t acked_through_ = 0;  // The queue's, at the last apply_changes().
  std::size_t waiting_count_ = 0;    // Entries of messages_ without a holder.
  std::uint64_t waiting_bytes_ = 0;  // The sum of their sizes.
};

}  // namespace naru::broker
