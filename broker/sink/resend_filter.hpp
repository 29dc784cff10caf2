// broker/sink/resend_filter.hpp
//
// ResendFilter selects the stream records that a sink sends. A redrive appends a copy of a rejected
// record, so a rewound sink would come to both. The filter reads ahead, and drops a record only if
// it has seen a later copy for this sink. The copy is the one to keep: retention deletes it last,
// and the target knows the record by the copy's id. A copy with a PartList stands for those parts
// only, and counts once for each.
//
// Reads through KvStore only. Not thread-safe. Beyond copies_max, both records are sent.
#pragma once

#include <map>
#include <tuple>
#include <vector>

#include "broker/sink/sink_record.hpp"
#include "storage/kv/kv_store.hpp"
#include "storage/tables/stream_records.hpp"

namespace naru::broker {

class ResendFilter {
 public:
  static constexpr std::size_t copies_max = 500'000;

  ResendFilter(Bytes stream, Bytes sink, bool keeps_records_whole = false)
      : stream_(std::move(stream)),
        sink_(std::move(sink)),
        keeps_records_whole_(keeps_records_whole) {}

  // Takes all lanes that the sink reads on this node.
  void on_lanes(const std::vector<SinkLane>& lanes);
  // Searches a part of the lane for copies. Call it until it returns true, before should_send().
  // Reads nothing unless the sink was rewound and has yet to catch up.
  Result<bool> read_ahead(const storage::KvStore& store, LaneId lane);
  bool should_send(SinkPlace place, const storage::StreamRow& row);
  // Removes the parts that another record of the stream stands for. REQUIRES: should_send().
  void select_parts(SinkPlace place, const storage::StreamRow& row, std::vector<SinkRecord>& parts);

 private:
  // The number and time of a publish, and a hash of the record that a rule has made of it.
  using Identity = std::tuple<std::uint64_t, WallMillis, std::size_t>;
  using Piece = std::pair<Identity, std::uint32_t>;  // A part, or 0 for the whole record.
  struct Copy {
    std::uint64_t offset = 0;
    std::uint64_t replaces = 0;  // At most one record, since two rules can append equal ones.
  };
  struct Lane {
    RewindId rewind = 0;
    std::uint64_t resend_end = 0;     // The lane's end when the filter learned of the rewind.
    std::uint64_t next = 0, end = 0;  // The offsets that are left to search.
    std::multimap<Piece, Copy> copies{};
  };

  static std::optional<Identity> identify(const storage::StreamRow& row);
  // Returns nothing unless the lane has copies.
  std::optional<Identity> identify_in(LaneId lane, const storage::StreamRow& row) const;
  PartList parts_of(const storage::StreamRow& row) const;
  // Returns true if a later copy replaces the piece at this place.
  bool claim_copy(SinkPlace place, const Piece& piece);
  Result<bool> search_step(const storage::KvStore& store, LaneId lane, Lane& search);

  Bytes stream_, sink_;
  bool keeps_records_whole_;      // As in SinkSettings.
  std::map<LaneId, Lane> lanes_;  // Only rewound lanes.
  std::size_t copies_ = 0;        // Of all lanes.
};

}  // namespace naru::broker
