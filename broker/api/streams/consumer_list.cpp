// broker/api/streams/consumer_list.cpp
#include "broker/api/streams/consumer_list.hpp"

#include <algorithm>

#include "broker/shard/shard_core.hpp"
#include "broker/sink/sink_feed.hpp"

namespace naru::broker {

void ConsumerList::merge(ConsumerList other) {
  cursors.merge(other.cursors);
  if (next.empty() || (!other.next.empty() && other.next < next)) next = std::move(other.next);
  if (!next.empty()) cursors.erase(cursors.upper_bound(next), cursors.end());
}

ConsumerList consumers_on(ShardCore& core, BytesView stream, BytesView after, PageBudget budget) {
  const Bytes prefix = Bytes{stream} + '\0';
  std::vector<std::pair<BytesView, BytesView>> heap;
  core.lanes().each_lane([&](const LaneState& lane) {
    for (const auto& [row, cursor] : lane.consumers()) {
      if (!row.starts_with(prefix) || row[prefix.size()] == sink_consumer_mark) continue;
      const BytesView consumer = BytesView{row}.substr(prefix.size());
      if (consumer > after) heap.emplace_back(consumer, cursor);
    }
  });
  std::ranges::make_heap(heap, std::greater{});
  ConsumerList list;
  for (; !heap.empty() && !budget.is_spent(); heap.pop_back()) {
    std::ranges::pop_heap(heap, std::greater{});
    const auto [consumer, cursor] = heap.back();
    list.cursors.emplace(consumer, cursor);
    budget.add_entry(consumer.size() + cursor.size());
  }
  if (!heap.empty()) list.next = list.cursors.rbegin()->first;
  return list;
}

}  // namespace naru::broker
