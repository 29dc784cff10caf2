// broker/session/state/queue_loader.hpp
//
// QueueLoader rebuilds session queues from a scan of the journal.
//
// The journal can hold a queue position more than once, and out of order. A lane that left this
// node leaves parts behind in entries that other lanes still need, and it is copied in again when
// it returns. The last copy of a position counts: only the last copies ascend with the queue, and
// the journal is dropped up to the entry at the head of the queue.
//
// No IO. Used by one recovery, on one thread. The sessions must outlive it. Positions that arrive
// in order need no memory here.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "broker/session/state/lane_state.hpp"
#include "storage/tables/message.hpp"

namespace naru::broker {

class QueueLoader {
 public:
  // Call in journal order, after the session's cursor is applied.
  void add(const LaneState& lane, Session& session, const storage::Reference& reference,
           std::uint64_t journal_number, const storage::MessageView& message, std::size_t bytes);

  // Appends the positions that arrived early. Before each one, `skip_to` must mark the positions
  // in front of it that the journal lacks.
  void finish(const std::function<void(LaneId, Session&, std::uint64_t number)>& skip_to);

  // Returns the number of distinct positions that were appended.
  std::uint64_t queued() const { return queued_; }

 private:
  struct Position {
    SessionQueue::Entry entry;
    std::vector<std::uint32_t> subscription_ids;
  };
  struct EarlyPositions {
    Session* session = nullptr;
    storage::PageStore* pages = nullptr;
    std::map<std::uint64_t, Position> by_number;
  };

  void append(Session& session, std::uint64_t number, Position position, storage::PageStore* pages);

  std::map<std::pair<LaneId, SessionNumber>, EarlyPositions> early_;
  std::uint64_t queued_ = 0;
};

}  // namespace naru::broker
