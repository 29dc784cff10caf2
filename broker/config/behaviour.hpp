// broker/config/behaviour.hpp
//
// The values of the option `behaviour`. Release 0.5.0 follows the defaults of the release that it
// names. This one always follows those of 0.5, and only reports the option.
//
// Constants. Any thread.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace naru::broker {

enum class Behaviour : std::uint8_t { release_0_3, release_0_4, release_0_5 };

inline constexpr Behaviour behaviour_in_force = Behaviour::release_0_5;

constexpr std::string_view name_of(Behaviour behaviour) {
  constexpr auto names = std::to_array<std::string_view>({"0.3", "0.4", "0.5"});
  return names.at(static_cast<std::size_t>(behaviour));
}

}  // namespace naru::broker
