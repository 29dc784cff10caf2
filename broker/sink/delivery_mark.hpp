// broker/sink/delivery_mark.hpp
//
// A DeliveryMark says which records of one source a service holds. S3 and PostgreSQL store the
// marks atomically with the records, and a writer reads them before each batch. So a record that is
// sent again, after a crash or by another leader, is recognized and skipped.
//
// A source is a lane and the node that received the message. Node ids are random, so a new store or
// another cluster, whose offsets begin at 1 again, never takes these marks for its own.
//
// No IO. Values.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "broker/sink/batch_queue.hpp"

namespace naru::broker {

struct DeliveryMark {
  std::uint64_t next = 0;  // The offset after the last record.
  // The latest time of receipt. A later record is new even at a lower offset: its stream was
  // deleted and created again.
  WallMillis latest = 0;
  // Offsets below `next` that the service rejected, and whose dead letters may not be stored yet.
  std::vector<std::uint64_t> rejected{};
  RewindId rewind = 0;  // The mark covers no item of another rewind.

  bool operator==(const DeliveryMark&) const = default;

  bool covers(const BatchItem& item) const;
  // REQUIRES: the items of a source are added in their order, and none is covered.
  void add(const BatchItem& item, bool is_rejected = false);

  Bytes text() const;  // "NEXT LATEST REJECTED... [rREWIND]"
  static std::optional<DeliveryMark> parse(BytesView text);
};

using MarkSource = std::pair<LaneId, std::uint64_t>;
using DeliveryMarks = std::map<MarkSource, DeliveryMark>;

inline MarkSource source_of(const BatchItem& item) { return {item.place.lane, item.origin}; }
Bytes source_text(MarkSource source);  // "LANE NODE"
std::optional<MarkSource> parse_source(BytesView text);

// Sets the fate of the items that the marks cover to delivered.
void skip_covered(const DeliveryMarks& marks, std::span<BatchItem> items);

}  // namespace naru::broker
