// broker/records/record_mirror.hpp
//
// RecordMirror is a node's copy of the broker's own records, such as tokens. It lets the node use
// them without asking the leader of the record set each time.
//
// After a change the leader has every node refresh its copy, and only then responds. A node that
// missed this catches up within a second of reaching the leader again. A refresh fetches the
// records written and deleted since the last one. The leader remembers only recent deletions, so if
// its count differs afterwards, everything is fetched again.
//
// Used on shard 0. Owned by Services. In memory only, and bounded by RecordSet::own_capacity.
#pragma once

#include <map>
#include <memory>

#include "broker/calls/call.hpp"
#include "storage/tables/definitions_row.hpp"

namespace naru::broker {

class RecordMirror {
 public:
  using Records = std::map<Bytes, Bytes, std::less<>>;  // JSON values by KIND/NAME.

  // Gets the records that have changed, before the refresh ends. An empty value is a deletion.
  using Observer = std::function<void(const Records& changes)>;

  // The records of `bulk_kind`, a constant, are too many to keep twice. They reach only the
  // observer.
  RecordMirror(Control& control, BytesView bulk_kind, Observer observer)
      : control_(control), bulk_kind_(bulk_kind), observer_(std::move(observer)) {}

  // Each successful refresh waits for `listener`. The copy then has every change that was made
  // before `asked_at`.
  using Confirmation = std::function<awaitable<void>(StoreMillis asked_at)>;
  void on_confirmed(Confirmation listener) { on_confirmed_ = std::move(listener); }

  // Keeps the copy current until stop(). While it is empty and no token is needed, that takes only
  // one request in five seconds.
  awaitable<void> follow(bool needs_tokens);
  void stop() { is_stopped_ = true; }

  // Also puts the definitions among the records in force. Returns false if the leader did not
  // respond.
  awaitable<bool> refresh();
  // Has all nodes refresh their copies, and returns the numbers of those that did not.
  awaitable<std::vector<std::uint16_t>> announce_change();

  // All but the bulk kind. Null before the first refresh. A change replaces the pointer.
  const std::shared_ptr<const storage::Definitions>& records() const { return records_; }
  std::uint64_t version() const { return version_; }  // Of the record set, as it was copied.
  // Returns true if the copy has not been confirmed for 30 seconds.
  bool is_stale() const;
  // Waits while another caller holds the result, and returns null if that takes too long. A change
  // that must agree with other records holds it from its check until it is committed.
  awaitable<std::shared_ptr<void>> lock(Patience patience);

 private:
  awaitable<bool> copy();
  // `is_whole` is set if the records that are not among `fetched` are deleted.
  void merge(Records fetched, bool is_whole);
  std::size_t count_after(const Records& fetched, bool is_whole) const;  // After merge().

  Control& control_;
  BytesView bulk_kind_;
  Observer observer_;
  Confirmation on_confirmed_;
  Records all_;
  std::shared_ptr<const storage::Definitions> records_;
  std::uint64_t version_ = 0;  // Of the record set, when `all_` was complete.
  Instant confirmed_at_;
  Instant behind_since_ = Instant::never();  // Set while the leader has an older version.
  std::shared_ptr<const storage::Definitions>
      applied_;  // The last ones whose definitions are in force.
  std::weak_ptr<void> lock_;
  std::weak_ptr<void> long_copy_;  // Alive while a copy of several pages runs.
  bool is_stopped_ = false;
};

}  // namespace naru::broker
