// storage/base/format_version.cpp
#include "storage/base/format_version.hpp"

#include <string>

namespace naru {

Result<void> require_feature(FormatVersion version, Feature feature, std::string_view subject) {
  if (supports(version, feature)) return {};
  if (subject.empty()) subject = feature.subject;
  return Error{Errc::refused, std::string{subject} + " needs format version " +
                                  std::to_string(feature.version) + ", and the version is " +
                                  std::to_string(version) +
                                  "; upgrade and start every node, and remove max_format_version"};
}

}  // namespace naru
