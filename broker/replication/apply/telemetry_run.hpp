// broker/replication/apply/telemetry_run.hpp
//
// TelemetryRun holds consecutive stream records and state changes of one lane, between their commit
// and the write of their rows. They share a few rows, and none is decoded into a storage::Record.
//
// No IO. A value, used by one thread at a time. Bounded by one write.
#pragma once

#include <vector>
#include "broker/replication/apply/recent_arrivals.hpp"
#include "broker/session/state/lane_state.hpp"
#include "storage/kv/batch.hpp"
#include "storage/tables/record_views.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::broker {

class TelemetryRun {
 public:
  // Returns false, and does not take the record, if it is of another kind or needs more than rows:
  // an origin to remember, or an expiry time to convert.
  bool add(const storage::RecordView& record);
  bool empty() const { return heads_.empty(); }
  const std::vector<storage::RecordHead>& heads() const { return heads_; }

  void write(storage::Batch& rows, storage::Packing packing) const;
  void apply(LaneState& lane, RecentArrivals& arrivals, StoreMillis now) const;

 private:
  struct Slice {  // Of bytes_.
    std::size_t start = 0, size = 0;
  };
  struct Append {
    Slice stream, row, key, note_text;
    StreamLane::Place place;
    std::size_t message_bytes = 0;
    WallMillis received_at = 0;
    storage::Origin origin;
    bool is_acknowledged = false;  // Set if its QoS is above 0, so that it can be resent.
  };

  bool add_append(const storage::RecordView& record);
  bool add_changes(const storage::RecordView& record);
  BytesView text(Slice slice) const { return BytesView{bytes_}.substr(slice.start, slice.size); }

  std::vector<storage::RecordHead> heads_;
  Bytes bytes_;
  std::vector<Append> appends_;
  storage::StatesChanged changes_;
};

}  // namespace naru::broker
