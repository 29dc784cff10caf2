#include "broker/session/state/group.hpp"

#include <algorithm>

#include "broker/session/state/publisher_affinity.hpp"

namespace naru::broker {

Group::Group() = default;
Group::~Group() = default;

// ---- members -----------------------------------------------------------------------------------

void Group::put(hop::GroupMember member) {
  const Holder holder{member.kind, member.owner, member.place};
  Member* const known = find(holder);
  if (member.state == MemberState::left) {
    if (known != nullptr) members_.erase(members_.begin() + (known - members_.data()));
    if (affinity) affinity->on_members_changed();
    return;
  }
  // It may have come back with another limit, or with other rights.
  const bool was_connected = known != nullptr && known->connected();
  if (!was_connected && member.state == MemberState::connected) may_fit_again(holder);
  if (known != nullptr) {
    known->says = std::move(member);
  } else {
    const auto holds =
        std::ranges::count_if(held_, [&](const auto& each) { return each.second.by == holder; });
    members_.push_back({std::move(member), static_cast<std::uint32_t>(holds), ++joins_});
  }
  if (affinity) affinity->on_members_changed();
}

Group::Holder Group::holder_of(const Member& member) {
  return {member.says.kind, member.says.owner, member.says.place};
}

Group::Member* Group::find(const Holder& holder) {
  const auto found =
      std::ranges::find_if(members_, [&](const Member& each) { return holder_of(each) == holder; });
  return found == members_.end() ? nullptr : &*found;
}

template <class Fits>
Group::Member* Group::next_member(const Fits& fits) {
  for (std::size_t i = 0; i < members_.size(); ++i) {
    Member& each = members_[(turn_ + i) % members_.size()];
    if (fits(each)) return &each;
  }
  return nullptr;
}

void Group::pass_turn(const Member& had) {
  turn_ = static_cast<std::size_t>(&had - members_.data()) + 1;
}

Group::Member* Group::next_connected() {
  Member* const next = next_member([](const Member& each) { return each.connected(); });
  if (next != nullptr) pass_turn(*next);
  return next;
}

const Group::Member* Group::next_after(const GroupOffer& offer) const {
  const auto later = std::ranges::upper_bound(members_, offer.last, {}, &Member::serial);
  const auto start = static_cast<std::size_t>(later - members_.begin());
  for (std::size_t i = 0; i < members_.size(); ++i) {
    const Member& each = members_[(start + i) % members_.size()];
    // The unsigned distance from the first member grows until the round is complete.
    if (each.serial - offer.first <= offer.last - offer.first) break;
    if (each.connected()) return &each;
  }
  return nullptr;
}

void Group::skip_turn(const Holder& holder) {
  if (const Member* const member = find(holder)) pass_turn(*member);
}

// ---- messages ----------------------------------------------------------------------------------

namespace {

bool may_take(const Group::Member& member) { return member.has_capacity(); }

}  // namespace

bool Group::has_taker() const { return std::ranges::any_of(members_, may_take); }

Group::Turn Group::next_turn(const SessionQueue& queue, bool awaits_members) {
  for (auto at = returned_.begin(); at != returned_.end();) {
    const Holders& refusers = at->first;
    std::set<std::uint64_t>& numbers = at->second;
    while (!numbers.empty() && !queue.is_open(*numbers.begin())) {
      unfit_.erase(*numbers.begin());
      numbers.erase(numbers.begin());
    }
    if (numbers.empty()) {
      at = returned_.erase(at);
      continue;
    }
    const auto is_fit = [&](const Member& each) {
      return !std::ranges::binary_search(refusers, holder_of(each));
    };
    if (!awaits_members && !empty() && std::ranges::none_of(members_, is_fit)) {
      return {*numbers.begin(), nullptr};
    }
    Member* const to =
        next_member([&](const Member& each) { return may_take(each) && is_fit(each); });
    if (to != nullptr) return {*numbers.begin(), to};
    ++at;
  }
  Member* const to = next_member(may_take);
  if (to == nullptr) return {};
  next_ = std::max(next_, queue.acked_through() + 1);
  while (next_ <= queue.last() &&
         (!queue.is_open(next_) || is_held(next_) || unfit_.contains(next_))) {
    ++next_;
  }
  // Who never answers holds up the group in the end, or its cursor would grow without bound.
  const bool far = next_ - queue.acked_through() > queue_packet_ids;
  return next_ > queue.last() || far ? Turn{} : Turn{next_, to};
}

void Group::lend(std::uint64_t number, Member& to, std::uint64_t question) {
  forget_returned(number);
  may_have_lent(number);
  held_[number] = {holder_of(to), question};
  ++to.holds;
}

std::optional<Group::Holder> Group::find_holder(std::uint64_t number) const {
  const auto held = held_.find(number);
  if (held == held_.end()) return std::nullopt;
  return held->second.by;
}

bool Group::is_anothers(std::uint64_t number, const Holder& holder) const {
  constexpr auto unknown = Route::Kind::rule;
  const auto held = held_.find(number);
  if (held == held_.end() || held->second.by.kind == unknown) return false;
  return holder.kind != unknown && held->second.by != holder;
}

void Group::hold(std::uint64_t number, const Holder& holder, std::uint64_t question) {
  if (is_anothers(number, holder)) return;
  take_back(number);
  forget_returned(number);
  held_[number] = {holder, question};
  if (Member* const member = find(holder)) ++member->holds;
  if (affinity) affinity->on_holder_changed(number);
}

std::vector<std::uint64_t> Group::held_by(const std::function<bool(const Holder&)>& is_one,
                                          std::uint64_t question) const {
  std::vector<std::uint64_t> numbers;
  for (const auto& [number, holding] : held_) {
    if (holding.question < question && is_one(holding.by)) numbers.push_back(number);
  }
  std::ranges::sort(numbers);
  return numbers;
}

bool Group::take_back(std::uint64_t number) {
  const auto held = held_.find(number);
  if (held == held_.end()) return false;
  Member* const member = find(held->second.by);
  if (member != nullptr && member->holds > 0) --member->holds;
  held_.erase(held);
  return true;
}

void Group::miss_holder(std::uint64_t number) {
  const auto held = held_.find(number);
  Member* const member = held == held_.end() ? nullptr : find(held->second.by);
  if (member == nullptr || !member->connected()) return;
  member->says.state = MemberState::away;
  if (affinity) affinity->on_members_changed();
}

const Group::Holders& Group::refused_by(std::uint64_t number) const {
  static const Holders nobody;
  const auto found = unfit_.find(number);
  return found == unfit_.end() ? nobody : found->second;
}

void Group::give_back(std::uint64_t number) { returned_[refused_by(number)].insert(number); }

void Group::refuse(std::uint64_t number) {
  const auto held = held_.find(number);
  if (held == held_.end()) return;
  Holders& refusers = unfit_[number];
  const Holder& holder = held->second.by;
  const auto place = std::ranges::lower_bound(refusers, holder);
  if (place == refusers.end() || *place != holder) refusers.insert(place, holder);
}

void Group::forget_returned(std::uint64_t number) {
  const auto waiting = returned_.find(refused_by(number));
  if (waiting == returned_.end()) return;
  waiting->second.erase(number);
  if (waiting->second.empty()) returned_.erase(waiting);
}

void Group::forget(std::uint64_t number) {
  forget_returned(number);
  unfit_.erase(number);
}

void Group::forget(const std::function<bool(const Holder&)>& is_one) {
  std::erase_if(members_, [&](const Member& each) { return is_one(holder_of(each)); });
  if (affinity) affinity->on_members_changed();
}

void Group::lose(const std::function<bool(const Holder&)>& is_gone) {
  forget([&](const Holder& each) { return each.kind == Route::Kind::connection && is_gone(each); });
  for (Member& each : members_) {
    if (is_gone(holder_of(each))) each.says.state = MemberState::away;
  }
  if (affinity) affinity->on_members_changed();
}

void Group::may_fit_again(const Holder& member) {
  for (auto at = unfit_.begin(); at != unfit_.end(); ++at) {
    const std::uint64_t number = at->first;
    Holders refusers = at->second;
    const bool was_unfit = std::erase(refusers, member) != 0;
    const bool waits = was_unfit && !is_held(number);
    if (waits) forget_returned(number);
    if (was_unfit) at->second = std::move(refusers);
    if (waits) give_back(number);
  }
}

Group::Holder holder_of(const hop::GroupAnswer& answer) {
  if (answer.session != 0) return {Route::Kind::session, answer.session, answer.lane};
  if (answer.connection == 0) return {};
  return {Route::Kind::connection, answer.connection, place_of(answer.connection)};
}

}  // namespace naru::broker
