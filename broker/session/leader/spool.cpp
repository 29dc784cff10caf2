#include "broker/session/leader/spool.hpp"

#include <algorithm>
#include <utility>

#include "broker/session/context/planted_fault.hpp"
#include "broker/session/publish/publisher.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/check.hpp"
#include "storage/base/tagged.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

namespace {

constexpr std::size_t open_most = 1'024;  // Hops under way to one node.
constexpr std::size_t overhead = 256;     // Of a hop in memory, beside its message.
constexpr Seconds retry_every{1};
constexpr char row_version = 1;

const ReplyTo& reply_of(const SpooledHop& hop) {
  return std::visit([](const auto& each) -> const ReplyTo& { return each.reply; }, hop);
}

std::size_t size_of(const SpooledHop& hop) {
  const storage::MessageRef message = message_of(hop);
  return overhead + (message ? message->encoded().size() : 0);
}

}  // namespace

storage::MessageRef message_of(const SpooledHop& hop) {
  if (const auto* forward = std::get_if<hop::Forward>(&hop)) return forward->message.message;
  if (const auto* append = std::get_if<hop::StreamAppend>(&hop)) return append->message.message;
  return nullptr;
}

std::optional<SpooledHop> read_spooled(BytesView row) {
  SpooledHop hop;
  const bool known = !row.empty() && row[0] == row_version && decode_variant(row.substr(1), hop);
  if (!known || (!message_of(hop) && !std::holds_alternative<hop::CommandReply>(hop))) return {};
  return hop;
}

LaneId lane_of_sender(const SpooledHop& hop) {
  if (const auto* reply = std::get_if<hop::CommandReply>(&hop)) {
    return cluster::lane_of(reply->device);
  }
  return cluster::lane_of(message_of(hop)->view().sender);
}

std::uint64_t Spool::reserve() {
  return storage::spool_number(context_.settings.incarnation, context_.settings.shard, ++numbers_);
}

void Spool::take(MemberNumber home, std::uint64_t number, SpooledHop hop) {
  const ReplyTo reply = reply_of(hop);
  const bool full = bytes_ + size_of(hop) > context_.settings.spool_bytes;
  if (full || !context_.room.sessions) ++context_.counters.refused_spool;
  if (full || !context_.room.sessions || context_.units.is_behind_failed(reply)) {
    return context_.units.refuse(reply);
  }
  Bytes row{row_version};
  encode_variant(hop, row);
  UnitDraft unit{context_.units};
  unit.rows().put(storage::Family::inbound, storage::spool_key(home, number), row);
  if (context_.settings.planted == PlantedFault::ack_spooled_early) {
    context_.units.accept(reply);
  } else {
    unit.reply(reply);
  }
  unit.submit(true);
  ++context_.counters.spooled;
  add(queues_[home], number, std::move(hop));
}

void Spool::add(Queue& queue, std::uint64_t number, SpooledHop hop) {
  const std::size_t bytes = size_of(hop);
  if (queue.entries.empty()) queue.lanes.reset();
  for (const LaneId lane : lanes_of(hop)) queue.lanes.set(lane);
  ++size_;
  bytes_ += bytes;
  const auto after = std::ranges::upper_bound(queue.entries, number, {}, &Entry::number);
  const auto place = static_cast<std::size_t>(after - queue.entries.begin());
  queue.entries.insert(after, {number, std::move(hop), bytes, false});
  if (place >= queue.unsent) return;
  // What is behind it has gone out already: all of that comes again.
  if (queue.open == 0) {
    queue.unsent = place;
  } else {
    ++queue.unsent;
    queue.failed = true;
  }
}

MemberNumber Spool::holds_up(LaneId lane, MemberNumber home) const {
  if (queues_.empty() || context_.settings.planted == PlantedFault::overtake_spooled) return 0;
  const auto holds = [&](const auto& each) {
    return each.second.waits() && each.first != home && each.second.lanes.test(lane);
  };
  const auto earlier = std::ranges::find_if(queues_, holds);
  if (earlier != queues_.end()) return earlier->first;
  const auto found = queues_.find(home);
  return found != queues_.end() && found->second.waits() ? home : MemberNumber{0};
}

MemberNumber Spool::queue_of(LaneId lane, MemberNumber home) const {
  const auto earlier = std::ranges::find_if(queues_, [&](const auto& each) {
    return each.first != home && !each.second.entries.empty() && each.second.lanes.test(lane);
  });
  return earlier != queues_.end() ? earlier->first : home;
}

void Spool::send(MemberNumber home, Queue& queue) {
  if (queue.failed || queue.rests) return;
  // Left from before the cluster was replicated: new publishes follow these only in the relay.
  const std::size_t most = context_.settings.cluster.is_replicated ? size_ : open_most;
  for (; queue.unsent < queue.entries.size() && queue.open < most; ++queue.unsent) {
    const Entry& entry = queue.entries[queue.unsent];
    if (entry.done) continue;
    if (!publisher_.can_send(entry.hop)) return;
    ++queue.open;
    publisher_.send_spooled(entry.hop, {Waiter::Kind::spool, entry.number, home});
  }
}

void Spool::end_turn() {
  for (auto& [home, queue] : queues_) send(home, queue);
}

void Spool::on_published(MemberNumber home, std::uint64_t number, bool failed) {
  Queue& queue = queues_.at(home);
  const auto entry = std::ranges::lower_bound(queue.entries, number, {}, &Entry::number);
  NARU_CHECK(entry != queue.entries.end() && entry->number == number && queue.open > 0);
  --queue.open;
  if (failed && context_.settings.planted != PlantedFault::drop_unanswered) {
    queue.failed = true;
  } else {
    erase(home, *entry);
  }
  while (!queue.entries.empty() && queue.entries.front().done) {
    queue.entries.pop_front();
    if (queue.unsent > 0) --queue.unsent;
  }
  if (!queue.failed || queue.open != 0) return;
  queue.unsent = 0;
  queue.failed = false;
  queue.rests = true;
}

void Spool::erase(MemberNumber home, Entry& entry) {
  entry.done = true;
  --size_;
  bytes_ -= entry.bytes;
  entry.hop = {};
  erase_row({home, entry.number});
}

void Spool::erase_row(const SpoolPlace& place) {
  UnitDraft unit{context_.units};
  unit.rows().erase(storage::Family::inbound, storage::spool_key(place.home, place.number));
  unit.takes_from_spool(place);
  unit.submit(false);
}

void Spool::retry(Instant now) {
  for (const SpoolPlace& each : std::exchange(unerased_, {})) erase_row(each);
  if (now < retry_at_) return;
  retry_at_ = now + retry_every;
  for (auto& [home, queue] : queues_) queue.rests = false;
}

}  // namespace naru::broker
