#include "broker/session/state/queue_loader.hpp"

#include "broker/session/context/group_identity.hpp"

namespace naru::broker {

void QueueLoader::add(const LaneState& lane, Session& session, const storage::Reference& reference,
                      std::uint64_t journal_number, const storage::MessageView& message,
                      std::size_t bytes) {
  SessionQueue& queue = session.queue;
  if (reference.number <= queue.acked_through()) return;
  if ((reference.options & lent_flag) != 0) {
    session.lent[reference.number] = {place_of(message.origin)};
  }
  if (reference.number <= queue.last()) {
    queue.at(reference.number).journal_number = journal_number;
    queue.at(reference.number).note_lifetime(message);
    return;
  }
  Position position{{}, reference.subscription_ids};
  position.entry.journal_number = journal_number;
  position.entry.size = static_cast<std::uint32_t>(bytes);
  position.entry.options = reference.options;
  position.entry.note_lifetime(message);
  if (reference.number == queue.last() + 1) {
    append(session, reference.number, std::move(position), lane.page_store());
    return;
  }
  EarlyPositions& early = early_[{lane.lane(), session.number}];
  early.pages = lane.page_store();
  early.session = &session;
  early.by_number.insert_or_assign(reference.number, std::move(position));
}

void QueueLoader::finish(const std::function<void(LaneId, Session&, std::uint64_t)>& skip_to) {
  for (auto& [name, early] : std::exchange(early_, {})) {
    for (auto& [number, position] : early.by_number) {
      if (number <= early.session->queue.last()) continue;  // A later copy came in order.
      skip_to(name.first, *early.session, number);
      append(*early.session, number, std::move(position), early.pages);
    }
  }
}

void QueueLoader::append(Session& session, std::uint64_t number, Position position,
                         storage::PageStore* pages) {
  session.queue.enqueue(number, std::move(position.entry), std::move(position.subscription_ids),
                        pages);
  ++queued_;
}

}  // namespace naru::broker
