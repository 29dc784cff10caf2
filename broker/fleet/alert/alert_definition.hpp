// broker/fleet/alert/alert_definition.hpp
//
// The definitions of alerts and trips, as the configuration file and the API state them.
//
// No IO. Values.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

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
  Bytes tags{};    // The keys of the tags that its events carry, with commas between them.
  bool each_feature = false;  // Set if a move into another feature of a zone raises it anew.

  bool operator==(const AlertDefinition&) const = default;
};

struct TripDefinition {
  Bytes name;
  Bytes begin{};
  Bytes end{};               // Empty for the negation of `begin`.
  std::uint64_t for_ms = 0;  // How long `end` must last.
  Bytes speed{};             // An expression; empty for the field `speed`.
  Bytes match{};
  // 0 if no silence ends a trip; nothing for the default.
  std::optional<std::uint64_t> silent_ms{};
  Bytes odometer{};  // An expression, in metres.
  Bytes tags{};

  bool operator==(const TripDefinition&) const = default;
};

// The rest of the configuration that decides what a definition means.
struct AlertSemantics {
  std::vector<Bytes> transient{};  // The `transient` fields of all rules, as paths of a StateLeaf.

  bool operator==(const AlertSemantics&) const = default;
};

}  // namespace naru::broker
