// storage/base/format_version.hpp
//
// The format version says which records and peer messages a node may write. A cluster has one, in
// its directory, and a single node has its own, in its store. It never falls.
//
// Code never compares a version with a number. It names a Feature, and asks supports() or
// require_feature(). Most of the product includes this header, so it includes only the features
// of released versions.
//
// Constants. Any thread.
#pragma once

#include <string_view>

#include "storage/base/feature.hpp"
#include "storage/base/features_3.hpp"
#include "storage/base/features_4.hpp"
#include "storage/base/result.hpp"

namespace naru {

constexpr bool supports(FormatVersion version, Feature feature) {
  return version >= feature.version;
}

// Returns Errc::refused, with the remedy, if `version` lacks the feature. `subject` replaces the
// feature's subject, where the caller can be more exact.
Result<void> require_feature(FormatVersion version, Feature feature, std::string_view subject = {});

}  // namespace naru
