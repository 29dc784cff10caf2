// storage/base/format_version.hpp
//
// The format version says which records and peer messages a node may write. A cluster has one, in
// its directory, and a single node has its own, in its store. It never falls.
//
// A node reads every format, and writes only that of the last release and its own. Code that writes
// never compares a version with a number. It names a Feature of features_6.hpp, and asks supports()
// or require_feature().
//
// Constants. Any thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "storage/base/result.hpp"

namespace naru {

using FormatVersion = std::uint8_t;

// Of every store and directory that does not state a version.
inline constexpr FormatVersion base_format_version = 2;
// The lowest that a node writes. It raises an older store or cluster before it serves a client.
inline constexpr FormatVersion format_version_min = 5;
// The highest that a node reads.
inline constexpr FormatVersion format_version_max = 6;

// Something that a node of the last release would ignore, refuse or misread.
struct Feature {
  FormatVersion version;
  std::string_view subject;  // A refusal starts with it.
};

constexpr bool supports(FormatVersion version, Feature feature) {
  return version >= feature.version;
}

// Returns Errc::refused, with the remedy, if `version` lacks the feature.
Result<void> require_feature(FormatVersion version, Feature feature);

// For the readers of old data: the first format version that stores each of these.
namespace stored_since {
inline constexpr FormatVersion node_names = 3, clock_trust = 3, command_holds = 3;
inline constexpr FormatVersion cluster_backups = 3, loss_times = 4;
}  // namespace stored_since

}  // namespace naru
