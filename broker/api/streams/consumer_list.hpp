// broker/api/streams/consumer_list.hpp
//
// ConsumerList collects one piece of a stream's consumers, in the order of their names, from the
// pieces of shards and nodes.
//
// No IO. A value. Bounded by one PageBudget for each piece that is added.
#pragma once

#include <map>

#include "broker/api/call/page_budget.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

class ShardCore;

struct ConsumerList {
  std::map<Bytes, Bytes> cursors;  // By name.
  Bytes next;  // The list is complete up to this name. Empty if it is complete to its end.

  // Keeps only the consumers up to which both lists are complete.
  void merge(ConsumerList other);
};

// Returns the first consumers of this shard's lanes whose names follow `after`.
ConsumerList consumers_on(ShardCore& core, BytesView stream, BytesView after, PageBudget budget);

}  // namespace naru::broker
