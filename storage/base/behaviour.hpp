// storage/base/behaviour.hpp
//
// Behaviour names the release whose defaults a broker follows where releases conflict, so that an
// upgrade changes nothing for the programs of an earlier release. A cluster has one.
//
// Code only passes a Behaviour on. To act on it, ask behaviour_table.hpp, which is a header of its
// own so that a new row compiles few files again.
//
// No IO. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "storage/base/format_version.hpp"

namespace naru {

enum class Behaviour : std::uint8_t { release_0_3, release_0_4, release_0_5 };

inline constexpr Behaviour newest_behaviour = Behaviour::release_0_5;  // Of a new store.

// Returns the value of the option `behaviour`, such as "0.4".
std::string_view name_of(Behaviour behaviour);
// Returns nothing for a name that this release does not know.
std::optional<Behaviour> parse_behaviour(std::string_view name);
// Returns the behaviour of a store of this format version that has none recorded.
Behaviour implied_behaviour(FormatVersion version);

}  // namespace naru
