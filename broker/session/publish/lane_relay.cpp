// broker/session/publish/lane_relay.cpp
#include "broker/session/publish/lane_relay.hpp"

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <utility>

#include "broker/session/context/planted_fault.hpp"
#include "broker/session/hop/joined_report.hpp"

namespace naru::broker {
namespace {

// A number is a flag, `half_answer`, the lane, the low bits of the start count, and a count of
// attempts.
constexpr unsigned relay_lane_shift = 54, relay_start_shift = 42;
static_assert(half_answer == std::uint64_t{cluster::lane_count} << relay_lane_shift);
constexpr StoreMillis relay_check_interval = 100;

std::size_t bytes_in(const LaneRelay::Part& part) {
  const auto message_bytes = [](const auto& each) -> std::size_t {
    if constexpr (requires { each.message; }) {
      return each.message.message->encoded().size();
    } else {
      return each.result.size();
    }
  };
  return sizeof part + std::visit(message_bytes, part);
}

}  // namespace

void LaneRelay::Lane::erase_answered() {
  const auto is_answered = [](const Entry& entry) { return entry.open == 0; };
  entries.erase(std::remove_if(entries.begin(), entries.end(), is_answered), entries.end());
}

bool LaneRelay::is_unavailable(LaneId lane) const {
  return lanes_[lane].leader == nowhere && now_ >= lanes_[lane].leaderless_since + leaderless_max;
}

bool LaneRelay::accepts(LaneId lane) const {
  if (lanes_[lane].leader != nowhere) return true;
  return !is_unavailable(lane) && waiting_bytes_ < settings_.spool_bytes;
}

std::uint64_t LaneRelay::next_number(LaneId lane) {
  const std::uint64_t start = settings_.incarnation & 0xfff;
  return std::uint64_t{1} << 63 | std::uint64_t{lane} << relay_lane_shift |
         start << relay_start_shift | ++attempts_;
}

LaneRelay::Entry& LaneRelay::add(LaneId lane, Part part, bool counts_message) {
  if (lanes_[lane].leader == nowhere) {
    const std::size_t bytes = counts_message ? bytes_in(part) : sizeof part;
    lanes_[lane].waiting_bytes += bytes;
    waiting_bytes_ += bytes;
  }
  ++size_;
  const std::uint64_t open = std::visit([](const auto& each) { return each.reply.number; }, part);
  return lanes_[lane].entries.emplace_back(Entry{0, open, std::move(part), sends_});
}

void LaneRelay::send(LaneId lane, Part part) {
  ++sends_;
  Entry& entry = add(lane, std::move(part));
  if (lanes_[lane].leader != nowhere) transmit(lane, entry);
}

void LaneRelay::send(const hop::Enqueue& enqueue, std::span<const LaneId> lanes) {
  boost::container::small_vector<std::pair<Place, hop::Enqueue>, 2> by_leader;
  ++sends_;
  bool is_counted = false;
  for (const LaneId lane : lanes) {
    const Place leader = lanes_[lane].leader;
    std::uint64_t number = 0;
    if (enqueue.reply.number != 0) {
      Entry& entry = add(lane, enqueue, !is_counted);
      is_counted = is_counted || leader == nowhere;
      if (leader != nowhere) number = entry.number = next_number(lane);
    }
    if (leader == nowhere) continue;
    auto found = std::ranges::find(by_leader, leader, &std::pair<Place, hop::Enqueue>::first);
    if (found == by_leader.end()) found = by_leader.emplace(found, leader, enqueue);
    found->second.lanes.push_back({lane, number});
  }
  for (auto& [leader, hop] : by_leader) {
    if (hop.reply.number != 0) hop.reply.heard = heard_.tell(hop.reply.publisher, leader);
    output_.hops[leader].emplace_back(std::move(hop));
  }
}

void LaneRelay::transmit(LaneId lane, Entry& entry, SentHops* sent) {
  const Place leader = lanes_[lane].leader;
  const bool is_resend = std::exchange(entry.number, next_number(lane)) != 0;
  entry.is_half_answered = false;
  if (entry.open == 0) return;
  if (sent != nullptr && std::holds_alternative<hop::Enqueue>(entry.part)) {
    const auto [at, is_new] = sent->try_emplace({leader, is_resend}, output_.hops[leader].size());
    if (!is_new)
      return std::get<hop::Enqueue>(output_.hops[leader][at->second])
          .lanes.push_back({lane, entry.number});
  }
  const auto send_copy = [&]<class Kind>(Kind copy) {
    copy.reply.number = entry.number;
    copy.reply.heard = heard_.tell(copy.reply.publisher, leader);
    if constexpr (std::is_same_v<Kind, hop::Enqueue>) {
      copy.lanes = {{lane, entry.number}};
      copy.live = copy.live && !is_resend;
    }
    if constexpr (requires { copy.repeat; }) {
      const bool is_marked = is_resend && settings_.planted != PlantedFault::resend_unmarked;
      if (is_marked && copy.repeat == Repeat::none) copy.repeat = Repeat::in_doubt;
    }
    output_.hops[leader].emplace_back(std::move(copy));
  };
  std::visit(send_copy, entry.part);
}

LaneRelay::Lane& LaneRelay::lane_of_number(std::uint64_t number) {
  return lanes_[(number >> relay_lane_shift) % cluster::lane_count];
}

std::ranges::subrange<LaneRelay::Entries::iterator> LaneRelay::entries_from(std::uint64_t number) {
  if (lanes_.empty() || lane_of_number(number).leader == nowhere) return {};
  number &= ~half_answer;
  Entries& entries = lane_of_number(number).entries;
  const auto entry = std::ranges::lower_bound(entries, number, {}, &Entry::number);
  if (entry == entries.end() || entry->number != number || entry->open == 0) return {};
  return {entry, entries.end()};
}

std::vector<std::uint64_t> LaneRelay::doom_later(std::uint64_t number,
                                                 const PublisherId& publisher) {
  std::vector<std::uint64_t> doomed;
  const auto entries = entries_from(number);
  if (entries.empty() || entries.front().is_doomed) return doomed;
  for (Entry& entry : entries) {
    const auto is_its = [&](const auto& part) { return part.reply.publisher == publisher; };
    if (entry.open == 0 || !std::visit(is_its, entry.part)) continue;
    entry.is_doomed = true;
    doomed.push_back(entry.open);
  }
  return doomed;
}

std::vector<std::uint64_t> LaneRelay::drop_doomed() {
  std::vector<std::uint64_t> dropped;
  for (std::size_t id = 0; id < lanes_.size(); ++id) {
    if (lanes_[id].leader == settings_.leader_of(static_cast<LaneId>(id))) continue;
    for (Entry& entry : lanes_[id].entries) {
      if (!entry.is_doomed || entry.open == 0) continue;
      dropped.push_back(std::exchange(entry.open, 0));
      --size_;
    }
    lanes_[id].erase_answered();
  }
  return dropped;
}

std::uint64_t LaneRelay::take_first_half(std::uint64_t number) {
  if ((number & half_answer) == 0) return 0;
  const auto entries = entries_from(number);
  if (entries.empty() || std::exchange(entries.front().is_half_answered, true)) return 0;
  return entries.front().open;
}

std::uint64_t LaneRelay::take_answer(std::uint64_t number) {
  const auto entries = entries_from(number);
  if (entries.empty()) return 0;
  const std::uint64_t open = std::exchange(entries.front().open, 0);
  Lane& lane = lane_of_number(number);
  --size_;
  while (!lane.entries.empty() && lane.entries.front().open == 0) lane.entries.pop_front();
  return open;
}

bool LaneRelay::has_resends() const {
  return std::ranges::any_of(lanes_, [](const Lane& lane) {
    return !lane.entries.empty() &&
           (lane.leader == nowhere || lane.entries.front().number <= lane.resent_through);
  });
}

void LaneRelay::follow_leaders() {
  if (!settings_.cluster.is_replicated) return;
  lanes_.resize(cluster::lane_count);
  std::vector<std::pair<LaneId, Entry*>> resent;
  for (LaneId id = 0; id < cluster::lane_count; ++id) {
    Lane& lane = lanes_[id];
    const Place leader = settings_.leader_of(id);
    if (std::exchange(lane.leader, leader) == leader) continue;
    lane.leaderless_since = now_;
    if (leader == nowhere) continue;
    waiting_bytes_ -= std::exchange(lane.waiting_bytes, 0);
    if (settings_.planted == PlantedFault::resend_reversed) std::ranges::reverse(lane.entries);
    for (Entry& entry : lane.entries) resent.emplace_back(id, &entry);
  }
  if (settings_.planted != PlantedFault::resend_reversed) {
    std::ranges::stable_sort(resent, {}, [](const auto& each) { return each.second->sequence; });
  }
  SentHops sent;
  std::uint64_t sequence = 0;
  for (const auto& [id, entry] : resent) {
    if (std::exchange(sequence, entry->sequence) != entry->sequence) sent.clear();
    transmit(id, *entry, &sent);
    lanes_[id].resent_through = entry->number;
  }
}

bool LaneRelay::on_time(StoreMillis now) {
  if (std::exchange(now_, now) == 0) {
    for (Lane& lane : lanes_) lane.leaderless_since = now;
  }
  if (size_ == 0 || now < check_at_) return false;
  check_at_ = now + relay_check_interval;
  for (LaneId id = 0; id < cluster::lane_count; ++id) {
    if (is_unavailable(id) && !lanes_[id].entries.empty()) return true;
  }
  return false;
}

std::vector<std::uint64_t> LaneRelay::drop(
    const std::function<bool(LaneId, std::uint64_t)>& drops) {
  std::vector<std::uint64_t> dropped;
  for (LaneId id = 0; id < cluster::lane_count && size_ != 0; ++id) {
    Lane& lane = lanes_[id];
    for (Entry& entry : lane.entries) {
      if (entry.open == 0 || !drops(id, entry.open)) continue;
      dropped.push_back(std::exchange(entry.open, 0));
      --size_;
    }
    lane.erase_answered();
    if (lane.entries.empty()) waiting_bytes_ -= std::exchange(lane.waiting_bytes, 0);
  }
  return dropped;
}

}  // namespace naru::broker
