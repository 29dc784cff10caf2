// cluster/raft/group.hpp
//
// Group is one replica of a Raft group, with pre-vote, check-quorum, learners, changes of one voter
// at a time, and leadership transfer. Entries are opaque. The caller copies snapshots.
//
//   follower --timeout--> pre-candidate --majority--> candidate --majority--> leader
//
// After any input, the caller
//   1. sends take_messages();
//   2. writes begin_save(), syncs it and calls end_save(), with one save in progress at a time;
//   3. applies the entries up to commit(), and compacts those that it no longer needs.
// A vote is returned only once it is synced, and an acknowledgement covers only synced entries.
// Messages may be lost, repeated and reordered. An idle group can do without any: see on_rest().
//
// No IO. Used on one thread.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "cluster/raft/follower_progress.hpp"
#include "cluster/raft/log.hpp"
#include "cluster/raft/settings.hpp"
#include "storage/base/rng.hpp"

namespace naru::cluster::raft {

// What a replica starts from. The default is a node that has never held the group.
struct Stored {
  State state;
  Index first = 0;  // The index of the first entry: in the end, the one after state.base.
  std::deque<Entry> entries;
  Index applied = 0;  // Never stored earlier than the entries up to it.
};

// To be written atomically. restore() says what it means.
struct Unsaved {
  std::optional<State> state;
  Index first = 0;
  Entries entries;  // They replace the stored ones from `first` on.
  // All earlier entries are void. `state` alone does not show that if a snapshot was installed
  // before the erasure was saved.
  bool erases_log = false;

  template <class Archive>
  void fields(Archive& a) {
    a(state, first, entries, erases_log);
  }
};

// Applies one save to what the earlier saves have left. The oldest saves may be missing, if their
// entries are compacted or rewritten and a later save has the state. No save in between may be
// missing: entries that it has replaced would return.
void restore(Stored& stored, Unsaved saved);

class Group {
 public:
  enum class Role : std::uint8_t { follower, pre_candidate, candidate, leader };

  // The settings must outlive the group.
  Group(const Settings& settings, Stored stored, Rng rng, Instant now);

  // ---- inputs

  void receive(Node from, Message message, Instant now);
  // Call at least once per heartbeat interval, except before next_deadline().
  void tick(Instant now);
  // Returns a time before which tick() does nothing. Any input can make it earlier, but
  // on_contact() and on_rest() not earlier than half an election timeout after that input.
  Instant next_deadline() const;
  // The connection to the node has broken. If it is the leader, an election starts soon.
  void suspect(Node node, Instant now);
  // The node leads in that term, or follows this replica. It counts as a heartbeat or its response,
  // but names no log position, so it may overtake Appends.
  void on_contact(Node from, Term term, bool is_leader, Instant now);
  // The follower's rests_at() has returned this position. It counts as a contact. Unless the log
  // grows, the follower gets no heartbeat for half an election timeout, so the caller must keep it
  // in contact with this leader. A follower that needs a heartbeat stops reporting that it rests.
  void on_rest(Node from, Position position, Instant now);
  // Replicas of lower rank campaign earlier.
  void set_rank(unsigned rank) { timer_.rank = rank; }
  // Starts a pre-vote at the next tick, unless a leader is known.
  void campaign_soon(Instant now);

  // ---- on the leader

  // Returns true if this replica leads and is not transferring its leadership.
  bool accepts_proposals() const { return leader_ && leader_->successor == 0; }
  // Returns true if a restored majority has elected this leader, which has proposed nothing yet.
  // Committed entries may be lost, and the caller's first proposal must record that. The replicas
  // stay restored until it is committed, so otherwise the next leader finds the loss again.
  bool must_record_loss() const {
    return leader_ && leader_->may_lack_entries && log_.last().index == leader_->term_start;
  }
  // Returns the entry's index. REQUIRES: accepts_proposals().
  Index propose(EntryData data, std::uint64_t time,
                std::shared_ptr<const Attachment> attachment = nullptr);
  // Returns false, and changes nothing, unless the previous change and an entry of this term are
  // committed, at most one voter is added or removed, and this node stays a voter.
  bool change_configuration(Configuration next, Instant now);
  // Hands over once the voter has the whole log. Steps down if that does not happen in time.
  void transfer(Node voter, Instant now);
  void step_down(Instant now);
  // Returns the index of the term's first entry. Once that is applied, the state is current.
  Index term_start() const { return leader_ ? leader_->term_start : 0; }
  const std::vector<FollowerProgress>& followers() const;
  // Returns true if the node answers, and has all but the newest entries.
  bool is_in_sync(Node node, Instant now) const;
  // The node is being sent the state as of `index`, and needs the log after it.
  void begin_snapshot(Node node, Index index);
  // The copy has ended, with any result. Does nothing once the node has acknowledged the snapshot.
  void cancel_snapshot(Node node);

  // ---- snapshots, on a follower

  // Returns true if the leader's snapshot is needed. The replica is incomplete from then on.
  bool accept_snapshot(Node from, Term term, Position position, Instant now);
  // The state machine now holds the snapshot. Save it together with the snapshot's last rows.
  void install_snapshot(Position position, Configuration configuration);
  // Gives up the log and the state machine. The term, the vote and the last position stay.
  void erase(Instant now);
  // Treats the stored log as committed. Only for a group whose majority is lost for good.
  void commit_alone() { commit_ = std::max(commit_, log_.synced()); }

  // ---- outputs

  // Entries go only to nodes for which has_room() is true. A node gets at most one Append for
  // each call. Returns true if entries are left that a further call could send.
  bool take_messages(std::vector<Outgoing>& out, const std::function<bool(Node)>& has_room);
  // Returns true if a message or a heartbeat is due. New entries alone do not count.
  bool has_messages() const;
  // On a follower that a heartbeat could teach nothing, returns its term and last index.
  std::optional<Position> rests_at(Instant now) const;
  bool has_unsaved() const { return saves_.is_dirty || log_.saving() < log_.last().index; }
  Unsaved begin_save();
  void end_save(Instant now);

  // Returns the index up to which no replica needs the log.
  Index replicated() const;
  // Returns the index up to which no follower needs the log to continue from its snapshot.
  Index not_pinned() const;
  // REQUIRES: the entries up to `index` are applied.
  void compact(Index index) { log_.compact(std::min(index, log_.synced())); }
  void detach_old_entries() { log_.detach_old_entries(); }

  Role role() const { return role_; }
  Term term() const { return state_.term; }
  Node leader() const { return leader_ ? settings_.self : following_.leader; }
  std::uint64_t elections() const { return elections_; }  // In which it was a candidate.
  Index commit() const { return commit_; }
  bool is_complete() const { return state_.is_complete; }
  const Log& log() const { return log_; }
  State state() const;

 private:
  struct Timer {
    Instant since;
    Duration wait{};
    unsigned rank = 0;
  };
  struct Following {
    Node leader = 0;
    Instant heard;
    Index verified = 0;       // The log matches the leader's up to here.
    Index replicated = 0;     // As the leader reported.
    Index catches_up_at = 0;  // See AppendResponse. 0 unless this replica is restored.
  };
  struct Election {
    std::vector<Node> granted;
    std::size_t restored = 0;  // How many of them are restored.
  };
  struct Leading {
    std::vector<FollowerProgress> followers;
    Index term_start = 0;
    Instant heartbeat_at;
    Node successor = 0;  // Set during a transfer.
    Instant transfer_until{};
    bool has_sent_timeout = false;
    bool may_lack_entries = false;  // Set if most voters were restored at the election.
  };
  struct Saves {
    bool is_dirty = false;          // State has changed since the last begin_save().
    bool is_log_erased = false;     // erase() was called since the last begin_save().
    bool is_saving_state = false;   // The save in progress holds a changed State.
    std::vector<Outgoing> unsaved;  // Messages that wait for the next save,
    std::vector<Outgoing> saving;   // and for the one in progress.
    Index stale_through = 0;        // Only for Fault::count_replaced_sync.
  };

  void on(Node from, const VoteRequest& request, Instant now);
  void on(Node from, const VoteResponse& response, Instant now);
  void on(Node from, Append& append, Instant now);
  void on(Node from, const AppendResponse& response, Instant now);
  void on(Node from, const TimeoutNow& timeout, Instant now);

  void become_follower(Term term, Instant now);
  bool follow(Node leader, Term term, Instant now);
  void campaign(Role role, bool is_transfer, Instant now);
  void count_vote(Node voter, bool is_restored, Instant now);
  void become_leader(Instant now);
  void end_restore();
  void restart_timer(Instant now, Duration wait);
  bool hears_leader(Instant now) const;
  bool is_quorum(std::size_t voters, std::size_t restored) const;

  void append_entries(Append& append);
  void respond(AppendResponse::Result result, Position position);
  void acknowledge();
  void advance_commit();
  void track_followers(Instant now);
  void tick_leader(Instant now);
  FollowerProgress* find_follower(Node node);
  void send_when_saved(Node to, Message message);

  const Settings& settings_;
  Rng rng_;
  State state_;  // Its base and configuration are kept in log_.
  Log log_;
  Index commit_;
  Role role_ = Role::follower;
  Timer timer_;
  Following following_;
  Election election_;
  std::uint64_t elections_ = 0;
  std::unique_ptr<Leading> leader_;  // Set while this replica leads.
  Saves saves_;
  std::vector<Outgoing> outbox_;
};

}  // namespace naru::cluster::raft
