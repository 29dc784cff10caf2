// broker/replication/apply/recent_arrivals.hpp
//
// RecentArrivals remembers the origins of the newest messages that this node's replicas have
// stored. A new leader uses them to recognize the publishes that are sent again after a failover.
// One that is resent after it has been forgotten here is stored twice, which QoS 1 allows.
//
// No IO. Bounded by `capacity` arrivals for queues and as many for streams.
#pragma once

#include <vector>

#include "broker/rules/stream_note.hpp"
#include "broker/session/state/arrived.hpp"
#include "storage/base/block_deque.hpp"

namespace naru::broker {

class RecentArrivals {
 public:
  static constexpr std::size_t capacity = 32'768;

  void add(Arrived arrived) {
    Queue& recent = arrived.stream.empty() ? queues_ : streams_;
    if (recent.size() == capacity) recent.pop_front();
    recent.push_back(std::move(arrived));
  }

  // Adds a stream record under the rule that its note names.
  void add_record(cluster::LaneId lane, const storage::Origin& origin, BytesView stream,
                  std::uint64_t offset, BytesView note_text) {
    add({lane, origin, Bytes{stream}, Bytes{parse_note_text(note_text).source}, offset});
  }

  std::vector<Arrived> of_lane(cluster::LaneId lane) const {
    std::vector<Arrived> found;
    for (const auto* recent : {&queues_, &streams_}) {
      for (const Arrived& each : *recent) {
        if (each.lane == lane) found.push_back(each);
      }
    }
    return found;
  }

 private:
  using Queue = BlockDeque<Arrived, 256>;

  Queue queues_, streams_;
};

}  // namespace naru::broker
