// broker/session/state/publisher_affinity.cpp
#include "broker/session/state/publisher_affinity.hpp"

#include <algorithm>
#include <utility>

#include <boost/container_hash/hash.hpp>

#include "broker/session/hop/subscription_options.hpp"
#include "storage/base/check.hpp"
#include "storage/base/crc32c.hpp"

namespace naru::broker {
namespace {

// A message from the API has no client id.
std::uint32_t hash_publisher(const storage::MessageView& message) {
  return crc32c(message.sender.empty() ? message.topic : message.sender);
}

std::size_t rendezvous_weight(std::uint32_t publisher, const Group::Holder& member) {
  std::size_t weight = 0;
  boost::hash_combine(weight, publisher);
  boost::hash_combine(weight, member.owner);
  boost::hash_combine(weight, member.place);
  return weight;
}

}  // namespace

Group::Turn PublisherAffinity::next_turn(SessionQueue& queue, bool awaits_members) {
  apply_changes(queue);
  read_ahead(queue);
  while (!unplanned_.empty()) {
    const Group::Turn turn = plan(unplanned_.extract(unplanned_.begin()).value(), awaits_members);
    if (turn.number == 0) continue;
    if (!queue.is_open(turn.number)) {
      refresh(turn.number, queue);
    } else if (turn.to != nullptr) {
      loads_[Group::holder_of(*turn.to)].ready.insert(turn.number);
    } else {
      changed_.push_back(turn.number);
      return turn;
    }
  }
  for (auto& [holder, load] : loads_) {
    if (load.ready.empty() || load.is_paused || load.held_bytes >= in_flight_bytes_max) continue;
    const Group::Member* const member = group_.find(holder);
    if (member == nullptr || !member->has_capacity()) continue;
    while (!load.ready.empty()) {
      const auto message = messages_.find(load.ready.extract(load.ready.begin()).value());
      if (message == messages_.end()) continue;
      const Group::Turn turn = plan(message->second.publisher, awaits_members);
      if (turn.to != member) continue;
      changed_.push_back(turn.number);
      if (queue.is_open(turn.number)) return turn;
    }
  }
  return {};
}

std::uint64_t PublisherAffinity::next_unread(const SessionQueue& queue) const {
  if (waiting_count_ >= waiting_max || waiting_bytes_ >= waiting_bytes_max) return 0;
  const std::uint64_t last = std::min(queue.last(), queue.acked_through() + queue_packet_ids);
  std::uint64_t number = std::max(read_through_, queue.acked_through()) + 1;
  while (number <= last && !queue.is_open(number)) ++number;
  if (number > last) return 0;
  // After a change of leader, the holder is unknown until the members have reported.
  return group_.find_holder(number) == Group::Holder{} ? 0 : number;
}

const Group::Member* PublisherAffinity::member_for(const storage::MessageView& message) const {
  const Key publisher = hash_publisher(message);
  if (const auto backlog = backlogs_.find(publisher); backlog != backlogs_.end()) {
    for (const auto& [number, held] : backlog->second.held) {
      const std::optional<Group::Holder> holder = group_.find_holder(number);
      if (holder && is_connected(*holder)) return group_.find(*holder);
    }
  }
  return choose_member(publisher, {});
}

void PublisherAffinity::on_answer(std::uint64_t number, AnswerKind kind) {
  changed_.push_back(number);
  const std::optional<Group::Holder> holder = group_.find_holder(number);
  if (!holder) return;
  if (kind == AnswerKind::failed) loads_[*holder].is_paused = true;
  if (kind == AnswerKind::stalled) {
    demoted_until_[*holder] = now_ + demotion_time;
    replans_all_ = true;
  }
}

// A member may be back before the next dispatch, while its requeued messages are still in flight.
void PublisherAffinity::on_members_changed() {
  replans_all_ = true;
  std::set<Group::Holder> offline;
  for (const auto& [holder, load] : loads_) {
    if (load.held_bytes != 0 && !is_connected(holder)) offline.insert(holder);
  }
  if (offline.empty()) return;
  for (auto& [number, message] : messages_) {
    if (message.holder && !message.interrupted_at && offline.contains(*message.holder)) {
      message.interrupted_at = now_;
    }
  }
}

void PublisherAffinity::tick(StoreMillis now) {
  now_ = now;
  replans_all_ = true;
  std::erase_if(demoted_until_, [&](const auto& each) { return each.second <= now; });
  std::erase_if(loads_, [](const auto& each) { return each.second.held_bytes == 0; });
  for (auto& [holder, load] : loads_) load.is_paused = false;
}

void PublisherAffinity::read_ahead(SessionQueue& queue) {
  while (const std::uint64_t number = next_unread(queue)) {
    SessionQueue::Entry& entry = queue.at(number);
    if (!entry.message) return;
    read_through_ = number;
    Tracked& message = messages_[number];
    message.publisher = hash_publisher(entry.message->view());
    message.size = entry.size;
    message.is_qos2 = (entry.options & qos_bits) == 2;
    add_to_backlog(number, message);
    if (!group_.is_held(number)) continue;
    entry.message.reset();
    refresh(number, queue);
  }
}

void PublisherAffinity::apply_changes(const SessionQueue& queue) {
  if (std::exchange(replans_all_, false)) {
    for (auto& [holder, load] : loads_) load.ready.clear();
    for (const auto& [number, message] : messages_) changed_.push_back(number);
  }
  // A full queue drops its oldest messages without an answer.
  auto passed = messages_.upper_bound(std::exchange(acked_through_, queue.acked_through()));
  for (; passed != messages_.end() && passed->first <= acked_through_; ++passed) {
    changed_.push_back(passed->first);
  }
  for (const std::uint64_t number : changed_) refresh(number, queue);
  changed_.clear();
}

void PublisherAffinity::refresh(std::uint64_t number, const SessionQueue& queue) {
  const auto found = messages_.find(number);
  if (found == messages_.end()) return;
  Tracked& message = found->second;
  remove_from_backlog(number, message);
  const std::optional<Group::Holder> holder = group_.find_holder(number);
  if (!holder && !queue.is_open(number)) {
    group_.forget(number);
    messages_.erase(found);
    return;
  }
  if (holder != message.holder) {
    message.holder = holder;
    message.interrupted_at.reset();
    if (holder && !is_connected(*holder)) message.interrupted_at = now_;
  }
  add_to_backlog(number, message);
}

void PublisherAffinity::add_to_backlog(std::uint64_t number, const Tracked& message) {
  unplanned_.insert(message.publisher);
  Backlog& backlog = backlogs_[message.publisher];
  if (message.holder) {
    backlog.held[number] = &message;
    loads_[*message.holder].held_bytes += message.size;
  } else {
    backlog.waiting.insert(number);
    ++waiting_count_;
    waiting_bytes_ += message.size;
  }
}

void PublisherAffinity::remove_from_backlog(std::uint64_t number, const Tracked& message) {
  unplanned_.insert(message.publisher);
  Backlog& backlog = backlogs_[message.publisher];
  if (message.holder) {
    backlog.held.erase(number);
    loads_[*message.holder].held_bytes -= message.size;
  } else {
    NARU_CHECK(waiting_count_ != 0 && waiting_bytes_ >= message.size);
    backlog.waiting.erase(number);
    --waiting_count_;
    waiting_bytes_ -= message.size;
  }
}

Group::Turn PublisherAffinity::plan(Key publisher, bool awaits_members) {
  Backlog& backlog = backlogs_[publisher];
  while (!backlog.waiting.empty()) {
    const std::uint64_t number = *backlog.waiting.begin();
    const Group::Holders& refusers = group_.refused_by(number);
    if (Group::Member* const to = choose_member(publisher, refusers)) {
      return keeps_order(backlog, number, *to) ? Group::Turn{number, to} : Group::Turn{};
    }
    const bool all_refuse = std::ranges::all_of(group_.members(), [&](const Group::Member& each) {
      return std::ranges::binary_search(refusers, Group::holder_of(each));
    });
    if (all_refuse && !awaits_members && !group_.empty()) return {number, nullptr};
    backlog.waiting.erase(number);  // Until the next tick or change of members.
  }
  if (backlog.held.empty()) backlogs_.erase(publisher);
  return {};
}

bool PublisherAffinity::keeps_order(const Backlog& backlog, std::uint64_t number,
                                    const Group::Member& to) const {
  // A QoS 0 subscriber with a full socket requeues one message, and may accept the next.
  const bool takes_several = (to.says.options & qos_bits) != 0;
  const Group::Holder target = Group::holder_of(to);
  return std::ranges::all_of(backlog.held, [&](const auto& each) {
    const Tracked& held = *each.second;
    if (held.holder && held.interrupted_at) {
      return held.is_qos2 && now_ >= *held.interrupted_at + offline_wait &&
             !is_connected(*held.holder);
    }
    return takes_several && held.holder == target && each.first < number;
  });
}

Group::Member* PublisherAffinity::choose_member(Key publisher,
                                                const Group::Holders& refusers) const {
  Group::Member* best = nullptr;
  std::pair<bool, std::size_t> best_rank;
  for (Group::Member& member : group_.members()) {
    const Group::Holder holder = Group::holder_of(member);
    if (!member.connected() || std::ranges::binary_search(refusers, holder)) continue;
    const std::pair rank{!demoted_until_.contains(holder), rendezvous_weight(publisher, holder)};
    if (best != nullptr && rank <= best_rank) continue;
    best = &member;
    best_rank = rank;
  }
  return best;
}

bool PublisherAffinity::is_connected(const Group::Holder& holder) const {
  const Group::Member* const member = group_.find(holder);
  return member != nullptr && member->connected();
}

}  // namespace naru::broker
