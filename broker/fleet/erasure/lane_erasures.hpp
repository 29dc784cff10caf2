// broker/fleet/erasure/lane_erasures.hpp
//
// LaneErasures decides which stream records the erasures of one lane cover.
//
// An erased record is replaced by a blank and not deleted, because consumers and sinks take a
// missing offset for a loss. A blank keeps what recovery needs: key, sequence, rule, sender, origin
// and stamp.
//
// No IO. A value; its const members may be called on any thread.
#pragma once

#include <memory>
#include <vector>

#include "storage/tables/erasure_rows.hpp"
#include "storage/tables/message.hpp"

namespace naru::broker {

bool is_audit_record(const storage::MessageView& message);
// Returns the id under which an erasure must name a stream record. It is empty for an audit record
// of a call that is not below /v1/devices/ID/.
Bytes owner_of_record(BytesView key, const storage::MessageView& message);
// Returns true if a stream record with this key and message belongs to the scope's device.
bool is_of_device(const storage::ErasureScope& scope, BytesView key,
                  const storage::MessageView& message);
// `row` is the stored row of one record.
bool is_blank_record(BytesView row);

class LaneErasures {
 public:
  struct Entry {
    std::shared_ptr<const storage::StreamsErased> erasure;
    std::uint64_t serial = 0;  // See ErasureIndex.
  };

  // Replaces an entry with the same id.
  void put(Entry entry);
  void remove(std::uint64_t id);
  const std::vector<Entry>& entries() const { return entries_; }

  // Returns the blank of a covered record, or a later trip without its start; see later_trip.hpp.
  // Returns nothing for any other row, and for a row that it has made.
  std::optional<Bytes> blank(BytesView stream, std::uint64_t offset, BytesView row) const;

 private:
  std::vector<Entry> entries_;  // Sorted by device.
};

}  // namespace naru::broker
