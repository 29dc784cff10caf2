// broker/api/cluster/balance_plan.cpp
#include "broker/api/cluster/balance_plan.hpp"

#include <algorithm>
#include <functional>
#include <numeric>

namespace naru::broker {
namespace {

constexpr std::uint64_t first_round_size = 20;
// For each node. A random choice among the nodes misses the emptiest so often in 2 % of the cases.
constexpr std::uint64_t disconnects_in_vain_max = 4;

std::uint64_t sum_of_counts(const BalancePlan::Nodes& nodes, std::uint64_t ClientCounts::* field) {
  std::uint64_t sum = 0;
  for (const ClientCounts& node : nodes) sum += node.*field;
  return sum;
}

bool are_nodes_even(const BalancePlan::Nodes& nodes) {
  const auto [emptiest, fullest] = std::ranges::minmax(nodes, {}, &ClientCounts::connections);
  const std::uint64_t mean = sum_of_counts(nodes, &ClientCounts::connections) / nodes.size();
  return fullest.connections - emptiest.connections <= std::max<std::uint64_t>(1, mean / 20);
}

}  // namespace

BalancePlan::Shares BalancePlan::surplus_of(const Nodes& nodes) {
  const std::uint64_t total = sum_of_counts(nodes, &ClientCounts::connections);
  std::vector<std::size_t> fullest_first(nodes.size());
  std::iota(fullest_first.begin(), fullest_first.end(), std::size_t{0});
  std::ranges::stable_sort(fullest_first, std::greater<>{},
                           [&](std::size_t index) { return nodes[index].connections; });
  Shares surplus(nodes.size());
  for (std::size_t rank = 0; rank < nodes.size(); ++rank) {
    // The fullest nodes keep the remainder.
    const std::uint64_t share = total / nodes.size() + (rank < total % nodes.size() ? 1 : 0);
    const std::uint64_t connections = nodes[fullest_first[rank]].connections;
    surplus[fullest_first[rank]] = connections - std::min(connections, share);
  }
  return surplus;
}

BalancePlan::Verdict BalancePlan::begin_round(const Nodes& nodes) {
  // Lost clients also make the nodes more even, so this check comes first.
  if (4 * missing(nodes) > disconnected_) return Verdict::not_returned;
  if (are_nodes_even(nodes)) return Verdict::even;
  pending_ = surplus_of(nodes);
  const std::uint64_t surplus = std::reduce(pending_.begin(), pending_.end());
  in_vain_ = surplus < least_surplus_ ? 0 : in_vain_ + taken_;
  least_surplus_ = std::min(least_surplus_, surplus);
  // In a large fleet, ordinary connects and disconnects can hide the effect of a small round.
  const std::uint64_t noise = sum_of_counts(nodes, &ClientCounts::connections) / nodes.size() / 100;
  if (in_vain_ >= std::max<std::uint64_t>(disconnects_in_vain_max * nodes.size(), noise))
    return Verdict::came_back;
  for (std::size_t index = 0; index < nodes.size(); ++index)
    pending_[index] = std::min(pending_[index], nodes[index].movable);
  total_ += taken_;
  round_size_ = std::min({std::reduce(pending_.begin(), pending_.end()), round_max_,
                          std::max(first_round_size, total_)});
  taken_ = disconnected_ = 0;
  returned_before_ = sum_of_counts(nodes, &ClientCounts::returned);
  if (round_size_ != 0) return Verdict::disconnect;
  return in_vain_ == 0 ? Verdict::nothing_to_move : Verdict::came_back;
}

BalancePlan::Shares BalancePlan::take(std::uint64_t count) {
  Shares shares(pending_.size());
  for (; count != 0 && !is_round_over(); --count, ++taken_) {
    const auto largest = std::ranges::max_element(pending_);
    --*largest;
    ++shares[static_cast<std::size_t>(largest - pending_.begin())];
  }
  return shares;
}

std::uint64_t BalancePlan::missing(const Nodes& nodes) const {
  const std::uint64_t returned = sum_of_counts(nodes, &ClientCounts::returned);
  const std::uint64_t arrived = returned - std::min(returned, returned_before_);
  return disconnected_ - std::min(disconnected_, arrived);
}

}  // namespace naru::broker
