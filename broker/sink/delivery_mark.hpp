// broker/sink/delivery_mark.hpp
//
// A DeliveryMark says which records of one source a service holds. S3 and PostgreSQL store the
// marks atomically with the records, and a writer reads them before each batch. So a record that is
// sent again, after a crash or by another leader, is recognized and skipped.
//
// A source is a lane and the node that received the message. Node ids are random, so a new store or
// another cluster, whose offsets begin at 1 again, never takes these marks for its own.
//
// Each run of offsets (offset_gaps.hpp) is a source too. A restore begins a new run, and a mark in
// that run says nothing about the records that another backup has at lower offsets.
//
// No IO. Values.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include <boost/container/static_vector.hpp>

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

struct MarkSource {
  LaneId lane = 0;
  std::uint64_t node = 0;
  std::uint64_t run = 0;  // Below format version 4, all runs share the mark of run 0.

  auto operator<=>(const MarkSource&) const = default;
};
using DeliveryMarks = std::map<MarkSource, DeliveryMark>;

// Returns the source whose mark the item is added to.
inline MarkSource source_of(const BatchItem& item) {
  return {item.place.lane, item.origin, item.run};
}
inline MarkSource shared_source_of(const BatchItem& item) { return {item.place.lane, item.origin}; }
// Returns the sources whose marks can cover the item.
boost::container::static_vector<MarkSource, 2> sources_of(const BatchItem& item);
Bytes source_text(MarkSource source);  // "LANE NODE [RUN]"
std::optional<MarkSource> parse_source(BytesView text);

bool is_covered(const DeliveryMarks& marks, const BatchItem& item);
// Sets the fate of the items that the marks cover to delivered.
void skip_covered(const DeliveryMarks& marks, std::span<BatchItem> items);

}  // namespace naru::broker
