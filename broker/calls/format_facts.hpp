// broker/calls/format_facts.hpp
//
// FormatFacts is a node's format version, and what keeps it from rising. No IO. A value.
#pragma once

#include <cstdint>
#include <vector>

#include "storage/base/format_version.hpp"

namespace naru::broker {

struct FormatFacts {
  FormatVersion version = format_version_max;
  FormatVersion highest = format_version_max;  // This node's max_format_version.
  // The members that run an earlier release, have a lower max_format_version or do not answer.
  std::vector<std::uint16_t> held_by{};
  bool has_asked = false;  // Set once the members have been asked. Until then held_by is empty.
  bool is_held = false;    // Set if a member has last answered with no later version.

  // Returns true if features are still off, and no member has answered that it holds them back.
  bool can_rise() const { return version < highest && !is_held; }
};

}  // namespace naru::broker
