// cluster/raft/follower_progress.hpp
//
// FollowerProgress is a leader's knowledge of one other replica, and decides what to send it next.
//
//   probing --synced--> replicating --mismatch--> probing
//   any --incomplete, or its entries are compacted--> snapshot --> receiving --synced-->
//   replicating
//
// Every Append names the entry before it, so the next heartbeat reveals a lost message.
//
// No IO. Owned by a Group while it leads. Bounded by Settings::window_bytes.
#pragma once

#include <algorithm>
#include <deque>
#include <limits>
#include <optional>
#include <utility>

#include "cluster/raft/log.hpp"
#include "cluster/raft/settings.hpp"

namespace naru::cluster::raft {

class FollowerProgress {
 public:
  FollowerProgress(Node node, Index next, Instant now) : node_(node), next_(next), heard_(now) {}

  Node node() const { return node_; }
  Index match() const { return match_; }  // The follower has synced the log up to here.
  // Like match(), but without what it has acknowledged while it was restored.
  Index trusted_match() const { return std::min(trusted_match_, match_); }
  bool is_restored() const { return is_restored_; }  // According to its last response.
  // The time of its last response, or of the leader's election if it has not answered since.
  Instant heard() const { return heard_; }
  bool has_answered() const { return has_answered_; }
  // Returns true if it has held every committed entry at some moment since then.
  bool is_in_sync(Instant since) const {
    return mode_ == Mode::replicating && !is_restored_ && caught_up_ > since;
  }
  bool needs_snapshot() const { return mode_ == Mode::snapshot || is_receiving_snapshot(); }
  bool is_receiving_snapshot() const { return mode_ == Mode::receiving; }
  // Returns true from the start of a snapshot until every entry after it has been sent.
  bool is_being_refilled() const {
    return is_receiving_snapshot() || (has_snapshot_backlog_ && !needs_snapshot());
  }
  // Returns the index after which the follower still needs the log.
  Index needs_after() const {
    if (mode_ == Mode::snapshot) return std::numeric_limits<Index>::max();
    return is_receiving_snapshot() ? next_ - 1 : match_;
  }

  void on_response(const AppendResponse& response, const Log& log, Instant now);
  void on_contact(Instant now) { heard_ = now; }
  // The follower knows that the log is committed up to its end, `last`. See Group::on_rest().
  void on_rest(Index last, Instant now, Instant until);
  // Returns the time until which the follower needs no heartbeat.
  Instant rests_until(Index last) const {
    return has_whole_log(last) && rest_.at == last ? rest_.until : Instant{};
  }
  // The follower is being sent a snapshot at this index.
  void begin_snapshot(Index index) {
    restart(Mode::receiving, index + 1);
    has_snapshot_backlog_ = true;
  }
  void cancel_snapshot() { mode_ = is_receiving_snapshot() ? Mode::snapshot : mode_; }
  void request_heartbeat(Index commit, Instant now);
  bool is_heartbeat_due() const { return is_heartbeat_due_; }
  // Entries after this index are not sent.
  void send_through(Index index) { send_through_ = index; }

  // Returns true if entries are waiting that the window has room for.
  bool has_entries_to_send(const Log& log, const Settings& settings) const;
  // Returns the next Append with `previous` and `entries` set, or nothing if none is due.
  std::optional<Append> take_append(const Log& log, const Settings& settings, bool with_entries);

 private:
  enum class Mode : std::uint8_t { probing, replicating, snapshot, receiving };

  void restart(Mode mode, Index next);
  bool has_whole_log(Index last) const {
    return mode_ == Mode::replicating && !is_restored_ && trusted_match() == last;
  }

  Node node_;
  Mode mode_ = Mode::probing;
  bool has_answered_ = false;
  bool is_restored_ = false;
  bool has_snapshot_backlog_ = false;  // See is_being_refilled().
  Index match_ = 0;
  Index trusted_match_ = 0;
  Index next_;
  Index send_through_ = std::numeric_limits<Index>::max();
  Instant heard_;
  Instant caught_up_ = {Duration::min()};
  struct {
    Index commit = 0;  // As it was at `at`. Reaching it moves caught_up_ there.
    Instant at = Instant::never();
  } goal_;
  struct {
    Index at = 0;  // The end of the log when the follower last reported that it rests.
    Instant until;
  } rest_;
  bool is_heartbeat_due_ = true;
  std::deque<std::pair<Index, std::size_t>> in_flight_;  // The last index and size of each Append.
  std::size_t in_flight_bytes_ = 0;
};

}  // namespace naru::cluster::raft
