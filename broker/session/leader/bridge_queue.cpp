// broker/session/leader/bridge_queue.cpp
#include "broker/session/leader/bridge_queue.hpp"

#include <algorithm>

#include "broker/session/publish/drop_notice.hpp"

namespace naru::broker {

bool takes_drop_notices(const ShardSettings& settings, const Session& session) {
  return std::ranges::count(drop_notice_clients(settings), session.client_id) != 0;
}

bool queue_drop_notice(LaneContext& context, LaneState& lane, Session& session,
                       const storage::MessageView& dropped, std::uint64_t number) {
  constexpr std::size_t topics_max = 1'000;
  SessionQueue& queue = session.queue;
  SessionQueue::DropNotices& notices = queue.drop_notices();
  const Bytes topic{dropped.topic};
  if (notices.size() == topics_max && !notices.contains(topic)) {
    const auto is_done = [&](const auto& each) { return each.second <= queue.acked_through(); };
    if (std::erase_if(notices, is_done) == 0) return false;
  }
  std::uint64_t& place = notices[topic];
  if (place > number) return place > queue.last();
  place = queue.reserve(topic.size());
  const storage::MessageRef notice = make_drop_notice(dropped);
  const storage::Reference reference{session.number, place, drop_notice_qos, {}};
  UnitDraft unit{context.units};
  unit.add(lane, storage::Enqueued{storage::Message::encoded_of(notice), {reference}, false},
           notice);
  unit.submit(true);
  return true;
}

QueueSize size_without_notices(SessionQueue& queue) {
  QueueSize size{queue.stored(), queue.bytes()};
  for (const auto& [topic, number] : queue.drop_notices()) {
    if (!queue.is_open(number)) continue;
    --size.messages;
    size.bytes -= queue.at(number).size;
  }
  return size;
}

}  // namespace naru::broker
