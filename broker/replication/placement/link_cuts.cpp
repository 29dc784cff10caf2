// broker/replication/placement/link_cuts.cpp
#include "broker/replication/placement/link_cuts.hpp"

#include <algorithm>

namespace naru::broker {

namespace {

// The members notice a node's death or start within this time of each other.
constexpr Seconds cut_patience{3};

auto reaching(MemberNumber member) {
  return [member](const Reports::value_type& each) {
    return std::ranges::count(each.second.reached, member) != 0;
  };
}

}  // namespace

void LinkCuts::update(const cluster::Directory& directory, const Reports& reports, Instant now) {
  for (const cluster::DirectoryMember& each : directory.members) {
    if (!each.removed && !peers_.reaches(each.number) &&
        std::ranges::any_of(reports, reaching(each.number))) {
      cut_since_.try_emplace(each.number, now);
    } else {
      cut_since_.erase(each.number);
    }
  }
  yields_to_ = 0;
  for (const auto& [other, since] : cut_since_) {
    if (now - since >= cut_patience && loses_to(other, directory, reports)) yields_to_ = other;
  }
}

bool LinkCuts::loses_to(MemberNumber other, const cluster::Directory& directory,
                        const Reports& reports) const {
  const auto its_cuts = 1 + std::ssize(reports) - std::ranges::count_if(reports, reaching(other));
  if (std::ssize(cut_since_) != its_cuts) return std::ssize(cut_since_) > its_cuts;
  const bool is_witness = directory.roles[self_ - 1u].is_witness;
  if (is_witness != directory.roles[other - 1u].is_witness) return is_witness;
  const std::vector<MemberNumber>& by_age =
      std::ranges::find_if(reports, reaching(other))->second.reached;
  return std::ranges::find(by_age, self_) > std::ranges::find(by_age, other);
}

}  // namespace naru::broker
