// storage/base/behaviour.cpp
#include "storage/base/behaviour.hpp"

#include <algorithm>
#include <array>

#include "storage/base/features_5.hpp"

namespace naru {
namespace {

// In the order of Behaviour.
constexpr auto behaviour_names = std::to_array<std::string_view>({"0.3", "0.4", "0.5"});
static_assert(behaviour_names.size() == static_cast<std::size_t>(newest_behaviour) + 1);

}  // namespace

std::string_view name_of(Behaviour behaviour) {
  return behaviour_names.at(static_cast<std::size_t>(behaviour));
}

std::optional<Behaviour> parse_behaviour(std::string_view name) {
  const auto* const found = std::ranges::find(behaviour_names, name);
  if (found == behaviour_names.end()) return std::nullopt;
  return static_cast<Behaviour>(found - behaviour_names.begin());
}

Behaviour implied_behaviour(FormatVersion version) {
  if (supports(version, feature::implies_behaviour_0_5)) return Behaviour::release_0_5;
  if (supports(version, feature::implies_behaviour_0_4)) return Behaviour::release_0_4;
  return Behaviour::release_0_3;
}

}  // namespace naru
