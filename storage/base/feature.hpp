// storage/base/feature.hpp
//
// A Feature is something that a node of an earlier release would ignore, refuse or misread. It may
// be used from its format version on.
//
// The features of version N are constants in features_N.hpp. The comment of a constant says what
// happens below its version. A feature without a comment is refused there.
//
// Constants. Any thread.
#pragma once

#include <cstdint>
#include <string_view>

namespace naru {

using FormatVersion = std::uint8_t;

// Of every store and directory that does not state a version.
inline constexpr FormatVersion base_format_version = 2;
// The highest that this release can read.
inline constexpr FormatVersion format_version_max = 5;

struct Feature {
  FormatVersion version;
  std::string_view subject;  // A refusal starts with it.

  bool operator==(const Feature&) const = default;
};

}  // namespace naru
