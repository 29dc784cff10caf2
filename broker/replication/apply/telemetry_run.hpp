// broker/replication/apply/telemetry_run.hpp
//
// TelemetryRun holds consecutive stream records and state changes of one lane, between their commit
// and the write of their rows. They share a few rows, and none is decoded into a storage::Record.
//
// No IO. Used by one thread at a time. It points into the records, which must outlive it. Bounded
// by one write.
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
  bool empty() const { return appends_.empty() && parts_.empty(); }
  const storage::RecordHead& last() const { return last_; }

  void write(storage::Batch& rows) const;
  // Call it once.
  void apply(LaneState& lane, RecentArrivals& arrivals, StoreMillis now);

 private:
  struct Append {
    BytesView stream, row, key, note_text;
    StreamLane::Place place;
    std::size_t message_bytes = 0;
    WallMillis received_at = 0;
    storage::Origin origin;
    bool is_acknowledged = false;  // Set if its QoS is above 0, so that it can be resent.
  };

  bool add_append(const storage::RecordView& record);
  bool add_changes(const storage::RecordView& record);
  const Bytes& join_changes() const;

  storage::RecordHead last_;
  std::vector<Append> appends_;
  std::vector<BytesView> parts_;            // Of the state changes.
  mutable storage::StatesChanged changes_;  // join_changes() fills its bytes.
};

}  // namespace naru::broker
