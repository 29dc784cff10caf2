// broker/fleet/alert/alert_definition.hpp
//
// The definitions of alerts and trips, as the configuration file and the API state them.
//
// No IO. Values.
#pragma once

#include <cstdint>

#include "storage/base/bytes.hpp"

namespace naru::broker {

inline constexpr std::size_t alerts_max = 256, trips_max = 16;

struct AlertDefinition {
  Bytes name;
  // With `silent_ms`, `when` is optional and says in which states a silence counts.
  Bytes when{};
  Bytes clear{};  // Empty for the negation of `when`.
  std::uint64_t for_ms = 0;
  std::uint64_t silent_ms = 0;
  Bytes match{};   // A device pattern; empty for all devices.
  Bytes signal{};  // With `silent_ms`: the field that must be reported; empty for any.

  bool operator==(const AlertDefinition&) const = default;
};

struct TripDefinition {
  Bytes name;
  Bytes begin{};
  Bytes end{};               // Empty for the negation of `begin`.
  std::uint64_t for_ms = 0;  // How long `end` must last.
  Bytes speed{};             // An expression; empty for the field `speed`.
  Bytes match{};

  bool operator==(const TripDefinition&) const = default;
};

}  // namespace naru::broker
