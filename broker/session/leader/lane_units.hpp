// broker/session/leader/lane_units.hpp
//
// LaneUnits knows the units of one shard that are on their way to the disk, in order, and what to
// say when they have come back. UnitDraft is one that is being put together.
//
// After a unit has failed, everything behind it fails too, until nothing is on its way any more.
//
// Sans-IO: units go out through ShardOutput, outcomes come in.
// Lives on:   one shard; not thread-safe.
// Owned by:   LaneContext, by value. Settings and output must outlive it.
// Bounded by: the fronts' back-pressure, which asks for bytes().
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <vector>

#include "broker/session/context/failed_publishes.hpp"
#include "broker/session/context/shard_output.hpp"
#include "broker/session/context/telemetry_beat.hpp"
#include "broker/session/leader/pending_unit.hpp"
#include "broker/session/leader/replicated_units.hpp"
#include "broker/session/state/lane_state.hpp"
#include "storage/base/spares.hpp"

namespace naru::broker {

class LaneUnits {
 public:
  LaneUnits(const ShardSettings& settings, ShardOutput& output);

  // Takes back what a unit had reserved that will not be written. Set once, by LaneShard.
  std::function<void(PendingUnit&)> on_failed;

  // Sends it off; while others fail, it fails at once.
  void submit(PendingUnit pending, storage::CommitUnit unit, bool urgent);
  // The unit that this outcome is of. REQUIRES: outcomes come in the order of their units.
  PendingUnit take(const storage::CommitOutcome& outcome);
  // In a replicated cluster, units with records go there instead of to the committer.
  bool is_replicated() const { return settings_.cluster.is_replicated; }
  TelemetryBeat& beat() { return beat_; }
  ReplicatedUnits& replicated() { return replicated_; }
  std::optional<PendingUnit> take_replicated();
  // Tells whoever waits for it.
  void answer_committed(PendingUnit& pending);
  void answer_failed(PendingUnit& pending);
  // Keeps the lists of a finished unit for later drafts.
  void recycle(PendingUnit& finished);
  std::vector<PendingRecord> take_spare_records() { return spare_records_.take(); }
  std::vector<PendingReply> take_spare_replies() { return spare_replies_.take(); }
  Bytes take_spare_changes() { return spare_changes_.take(); }  // For a StatesChanged.
  void shrink_spares();
  // Without a commit: everything of it has long been done, or there is nothing to do.
  void accept(const ReplyTo& reply);
  // Without a commit: there is no room, or it is behind a failed one.
  void refuse(const ReplyTo& reply);
  // An earlier one of its publisher has failed, who did not know of it yet.
  bool is_behind_failed(const ReplyTo& reply) { return failed_.is_behind(reply); }
  FailedPublishers& failures() { return failed_; }
  // Nothing to commit of its own: it is answered with `other`; without one, now.
  void join(PendingUnit& pending, PendingUnit* other);

  bool failing() const { return failing_; }
  void begin_failing() { failing_ = true; }
  void end_failing();  // Everything that was behind the failure has come back.

  bool empty() const { return pending_.empty() && replicated_.empty(); }
  // Has the committer sync this shard's deferred units now, if there may be any.
  void sync_deferred();
  bool awaits_committer() const { return !pending_.empty(); }
  std::size_t bytes() const { return bytes_; }
  std::size_t filters() const { return filters_; }  // As changes_filters() has told.
  std::uint64_t journal_committed() const { return journal_committed_; }  // The highest told.
  // The newest on its way with a record that holds(record); nullptr: there is none.
  template <class Holds>
  PendingUnit* newest_with(Holds&& holds) {
    const auto find = [&](auto& units) -> PendingUnit* {
      for (auto unit = units.rbegin(); unit != units.rend(); ++unit) {
        for (const PendingRecord& each : unit->records) {
          if (holds(each.record)) return &*unit;
        }
      }
      return nullptr;
    };
    return is_replicated() ? find(replicated_.units()) : find(pending_);
  }
  Place place() const { return settings_.place(); }

 private:
  void answer_abandoned(PendingUnit& pending);
  bool is_deferrable(const PendingUnit& pending, const storage::Batch& rows);

  const ShardSettings& settings_;
  ShardOutput& output_;
  std::deque<PendingUnit> pending_;  // Submitted, in order, not committed yet.
  std::uint64_t submitted_ = 0;      // Ticket of the newest.
  std::size_t bytes_ = 0, filters_ = 0;
  std::uint64_t journal_committed_ = 0;
  FailedPublishers failed_;
  ReplicatedUnits replicated_;
  TelemetryBeat beat_{settings_};
  Spares<std::vector<PendingRecord>, 4> spare_records_;
  Spares<std::vector<PendingReply>, 1> spare_replies_;
  Spares<Bytes, 1'024> spare_changes_;
  bool failing_ = false;
  bool is_last_deferrable_ = false;      // Any other unit has the earlier ones synced.
  bool has_deferrable_reports_ = false;  // Set by the first one; never cleared.
};

// What it reserved in its lanes is given back if it fails.
class UnitDraft {
 public:
  explicit UnitDraft(LaneUnits& units) : units_(units) {}

  // Numbers the record; `message` is what its journal entry is to hold.
  cluster::LanePosition add(LaneState& lane, storage::Body body,
                            storage::MessageRef message = nullptr);
  // What to tell a shard when it is committed, and when it is not.
  void reply(Place place, Hop on_success, Hop on_failure);
  void reply(const ReplyTo& to);  // hop::Committed to who publishes.
  // Makes the unit finish only after the lane's earlier records are committed.
  void follow_earlier(LaneState& lane) { add(lane, storage::OriginForgotten{}); }
  void request(std::uint64_t number) { pending_.request = number; }  // Of the API.
  void changes_filters(std::size_t count) { pending_.filters = count; }
  void follows_report() { pending_.follows_report = true; }
  void retains(BytesView topic) { pending_.retained = Bytes{topic}; }
  void takes_from_spool(const SpoolPlace& place) { pending_.spooled = place; }
  storage::Batch& rows() { return unit_.rows; }
  bool empty() const { return pending_.records.empty() && unit_.rows.empty(); }
  // What it holds goes on its way; an empty one is forgotten.
  void submit(bool urgent);
  void make_urgent() { is_urgent_ = true; }  // Overrules the argument of submit().
  void join(PendingUnit* other) { units_.join(pending_, other); }
  // Answers when every earlier unit has finished. REQUIRES: empty().
  void join_all();

 private:
  LaneUnits& units_;
  PendingUnit pending_;
  storage::CommitUnit unit_;
  // A journal entry holds one message, so a further one begins a new part. The committer writes
  // these earlier parts in one batch with the last.
  std::vector<std::pair<PendingUnit, storage::CommitUnit>> parts_;
  bool is_urgent_ = false;
};

// Drafts changes to several lanes that need not be atomic. Each replicated lane gets its own unit,
// so that one that cannot commit holds up no other.
class LaneDrafts {
 public:
  explicit LaneDrafts(LaneUnits& units) : units_(units) {}

  UnitDraft& of(LaneId lane) {
    return drafts_.try_emplace(units_.is_replicated() ? lane : LaneId{0}, units_).first->second;
  }
  // Completes `request` after all the units. Returns false, and does not, if they are empty.
  bool submit(std::uint64_t request, bool urgent);

 private:
  LaneUnits& units_;
  std::map<LaneId, UnitDraft> drafts_;
};

}  // namespace naru::broker
