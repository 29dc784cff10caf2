// storage/base/format_version.hpp
//
// The format version says which records and peer messages a node may write. A cluster has one, in
// its directory, and a single node has its own, in its store. It never falls.
#pragma once

#include <cstdint>

namespace naru {

using FormatVersion = std::uint8_t;

// Of every store and directory that does not state a version.
inline constexpr FormatVersion base_format_version = 2;
// Adds storage::DevicePut, node names, lane restarts, shared payloads, peer reports, clock
// probes, logged state changes, stream packs and compressed log blocks.
inline constexpr FormatVersion device_records_version = 3;
// The highest that this release can read.
inline constexpr FormatVersion format_version_max = 3;

}  // namespace naru
