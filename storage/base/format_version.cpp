// storage/base/format_version.cpp
#include "storage/base/format_version.hpp"

#include <string>

namespace naru {

Result<void> require_feature(FormatVersion version, Feature feature) {
  if (supports(version, feature)) return {};
  return Error{Errc::refused, std::string{feature.subject} + " needs format version " +
                                  std::to_string(feature.version) + ", and the version is " +
                                  std::to_string(version) +
                                  "; upgrade and start every node, and remove max_format_version"};
}

}  // namespace naru
