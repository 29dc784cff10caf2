#include "storage/tables/horizon.hpp"

#include <algorithm>

#include "storage/tables/journal.hpp"

namespace naru::storage {

void Horizon::open_session(std::uint16_t lane, SessionNumber session) {
  const std::lock_guard lock{mutex_};
  sessions_.try_emplace(Name{lane, session}, 0);
}

void Horizon::pass(std::uint16_t lane, SessionNumber session, std::uint64_t through) {
  const std::lock_guard lock{mutex_};
  const auto found = sessions_.find(Name{lane, session});
  if (found != sessions_.end()) found->second = std::max(found->second, through);
}

void Horizon::end_session(std::uint16_t lane, SessionNumber session) {
  const std::lock_guard lock{mutex_};
  sessions_.erase(Name{lane, session});
}

void Horizon::open_outbox(std::uint16_t lane, std::uint64_t id, const Origin& origin) {
  const std::lock_guard lock{mutex_};
  outboxes_.insert(Name{lane, id});
  owed_.insert(name_of(origin));
}

void Horizon::close_outbox(std::uint16_t lane, std::uint64_t id, const Origin& origin) {
  const std::lock_guard lock{mutex_};
  outboxes_.erase(Name{lane, id});
  owed_.erase(name_of(origin));
}

void Horizon::open_origin(std::uint16_t lane, const Origin& origin) {
  const std::lock_guard lock{mutex_};
  origins_.emplace(lane, name_of(origin));
}

void Horizon::close_origin(std::uint16_t lane, const Origin& origin) {
  const std::lock_guard lock{mutex_};
  origins_.erase({lane, name_of(origin)});
}

void Horizon::forget_lane(std::uint16_t lane) {
  const std::lock_guard lock{mutex_};
  erase_if(sessions_, [lane](const auto& each) { return each.first.first == lane; });
  std::erase_if(outboxes_, [lane](const Name& each) { return each.first == lane; });
}

void Horizon::offer_payload(std::uint64_t lender, bool is_offered) {
  const std::lock_guard lock{mutex_};
  lenders_[lender].is_offered = is_offered;
}

void Horizon::borrow_payload(std::uint64_t lender, std::uint16_t lane,
                             const std::vector<Reference>& positions) {
  const std::lock_guard lock{mutex_};
  for (const Reference& each : positions) {
    lenders_[lender].positions.emplace_back(Name{lane, each.session}, each.number);
  }
}

std::uint64_t Horizon::oldest_lender() {
  const std::lock_guard lock{mutex_};
  if (begun_ && held_.empty()) {
    for (auto& [number, lender] : lenders_) {
      // Only the last position need be queued, so each call is brief.
      std::vector<Position>& positions = lender.positions;
      while (!positions.empty() && !is_queued(positions.back().first, positions.back().second))
        positions.pop_back();
      if (positions.size() < positions.capacity() / 4) positions.shrink_to_fit();
    }
    std::erase_if(lenders_, [this](const auto& each) { return !is_needed(each.second); });
  }
  return lenders_.empty() ? 0 : lenders_.begin()->first;
}

bool Horizon::is_queued(const Name& session, std::uint64_t position) const {
  const auto found = sessions_.find(session);
  return found != sessions_.end() && found->second < position;
}

bool Horizon::is_queued(std::uint16_t lane, const std::vector<Reference>& positions) const {
  const std::lock_guard lock{mutex_};
  return std::ranges::any_of(positions, [&](const Reference& each) {
    return is_queued(Name{lane, each.session}, each.number);
  });
}

bool Horizon::is_needed(const Lender& lender) const {
  return lender.is_offered ||
         std::any_of(lender.positions.rbegin(), lender.positions.rend(),
                     [this](const auto& each) { return is_queued(each.first, each.second); });
}

void Horizon::begin() {
  const std::lock_guard lock{mutex_};
  begun_ = true;
}

void Horizon::hold(const std::vector<std::uint16_t>& lanes) {
  const std::lock_guard lock{mutex_};
  held_.insert(lanes.begin(), lanes.end());
}

void Horizon::release(const std::vector<std::uint16_t>& lanes) {
  const std::lock_guard lock{mutex_};
  for (const std::uint16_t lane : lanes) held_.erase(lane);
}

bool Horizon::is_held() const {
  const std::lock_guard lock{mutex_};
  return !held_.empty();
}

bool Horizon::droppable(Family family, BytesView key, BytesView value) const {
  if (family != Family::journal) return false;
  JournalEntry entry;
  // What this release cannot read is not this release's to drop.
  if (!decode_journal_entry(value, entry)) return false;
  const bool needs_origin = std::ranges::any_of(
      entry.parts, [](const JournalPart& part) { return part.kind == PartKind::enqueued_once; });
  const MessageRef message = needs_origin ? Message::decode(Bytes{entry.message}) : nullptr;
  const std::lock_guard lock{mutex_};
  if (!begun_ || !held_.empty()) return false;
  const auto lender = lenders_.find(journal_number(key));
  if (lender != lenders_.end() && is_needed(lender->second)) return false;
  for (const JournalPart& part : entry.parts) {
    const std::uint64_t id = std::uint64_t{part.head.term} << 40 | part.head.index;
    if (part.kind == PartKind::outbox && outboxes_.contains(Name{part.head.lane, id})) return false;
    if (part.kind == PartKind::enqueued_once && message) {
      const OriginName origin = name_of(message->view().origin);
      if (owed_.contains(origin) || origins_.contains({part.head.lane, origin})) return false;
    }
    for (const Reference& reference : part.references) {
      if (is_queued({part.head.lane, reference.session}, reference.number)) return false;
    }
  }
  return true;
}

}  // namespace naru::storage
