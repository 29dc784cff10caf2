// broker/session/leader/record_set.hpp
//
// RecordSet is a small versioned table for what the API changes. It maps a kind and a name to a
// value and to the version at which that was written. Versions come from one counter, so a record
// that is deleted and created again never repeats one.
//
// It is the RecordTable of one lane. It is therefore stored, replicated, moved and backed up
// like any lane, on one node and on many. Every call is linearizable: in a replicated cluster, one
// that writes nothing commits an empty record, which a deposed leader cannot do.
//
// No IO. Used on the shard that leads its lane. Owned by LaneShard. Bounded by its capacities.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

class RecordSet {
 public:
  static constexpr BytesView key =
      storage::record_rows_stream;  // Its lane is the lane of this key.
  // The broker's own records are counted apart, because the device CA has one for each device.
  static constexpr std::size_t capacity = 100'000;
  static constexpr std::size_t own_capacity = 1'600'000;
  // Starts the kinds that the broker itself reads. The public routes reject such a kind.
  static constexpr BytesView own_kind_mark = RecordTable::own_kind_mark;

  struct Entry {
    Bytes name;
    std::uint64_t version = 0;  // 0 if there is no such record.
    Bytes value;
  };
  struct Change {
    Bytes kind, name;
    std::optional<Bytes> value;               // Empty to delete the record.
    std::optional<std::uint64_t> if_version;  // 0: the record must not exist.
  };
  enum class Outcome : std::uint8_t {
    changed,
    conflict,  // The record has another version.
    missing,   // There is nothing to delete.
    full,
    busy,  // Another change is being committed. Try again when the request is answered.
  };
  struct Verdict {
    Outcome outcome = Outcome::busy;
    std::uint64_t version = 0;  // Of the change, or else of the record.
  };

  struct OwnChanges {
    std::uint64_t newest = 0;    // The version of the last change of any record.
    std::size_t count = 0;       // Of all own records.
    std::vector<Entry> entries;  // Named KIND/NAME, oldest change first.
    std::vector<Bytes> deleted;  // It may lack some, which `count` then shows.
  };

  explicit RecordSet(LaneContext& context) : context_(context) {}

  // Each call completes `request` later. The returned value is valid only if that succeeds.
  // Makes all changes or none. The verdict is that of the first that is refused, or of the last.
  // REQUIRES: each names another record, and at most one creates a record.
  Verdict change(std::span<const Change> changes, std::uint64_t request);
  Entry get(BytesView kind, BytesView name, std::uint64_t request);
  // Returns up to `limit` records whose names follow `after`, in order.
  std::vector<Entry> list(BytesView kind, BytesView after, std::size_t limit,
                          std::uint64_t request);

  // Returns all records of a kind, or nothing if this shard does not lead the lane. Like
  // own_changes(), it commits nothing.
  std::optional<std::vector<Entry>> peek(BytesView kind);
  // Returns up to `limit` of the broker's own records that were written after version `since`, or
  // nothing if this shard does not lead the lane. It commits nothing, so a leader that has just
  // been deposed returns an earlier state.
  std::optional<OwnChanges> own_changes(std::uint64_t since, std::size_t limit);

 private:
  // Returns null, and fails the request, if this shard does not lead the lane.
  LaneState* open(std::uint64_t request);
  bool is_busy(LaneState& lane) const;
  static std::vector<Entry> page(const LaneState& lane, BytesView kind, BytesView after,
                                 std::size_t limit);
  void confirm(LaneState& lane, std::uint64_t request);

  LaneContext& context_;
  cluster::LanePosition last_change_;
};

}  // namespace naru::broker
