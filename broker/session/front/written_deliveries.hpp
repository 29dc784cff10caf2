// broker/session/front/written_deliveries.hpp
//
// WrittenDeliveries records how far a persistent session's queue has been written to its
// connection, and which of those messages the client has not finished. The next leader of a
// replicated lane continues from it.
//
// No IO. Owned by the connection. Bounded by the session's in-flight window.
#pragma once

#include <algorithm>
#include <vector>

#include "broker/session/hop/hops_of_failover.hpp"
#include "broker/session/state/session_queue.hpp"

namespace naru::broker {

class WrittenDeliveries {
 public:
  using Stage = hop::OpenDelivery::Stage;

  // REQUIRES: number > through().
  void add(std::uint64_t number, Stage stage) {
    through_ = number;
    open_.push_back({number, stage});
  }
  // Both ignore an unknown packet id.
  void advance(std::uint16_t packet_id, Stage stage) {
    const auto found = find(packet_id);
    if (found != open_.end()) found->stage = std::max(found->stage, stage);
  }
  void finish(std::uint16_t packet_id) {
    const auto found = find(packet_id);
    if (found != open_.end()) open_.erase(found);
  }

  std::uint64_t through() const { return through_; }
  const std::vector<hop::OpenDelivery>& open() const { return open_; }

 private:
  std::vector<hop::OpenDelivery>::iterator find(std::uint16_t packet_id) {
    return std::ranges::find_if(open_, [packet_id](const hop::OpenDelivery& each) {
      return SessionQueue::packet_id_of(each.number) == packet_id;
    });
  }

  std::uint64_t through_ = 0;
  std::vector<hop::OpenDelivery> open_;
};

}  // namespace naru::broker
