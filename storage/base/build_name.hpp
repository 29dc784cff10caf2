// storage/base/build_name.hpp
//
// The name that tells one build from another. tools/build_name.cmake writes the definition.
#pragma once

namespace naru {

// Returns the version, followed by the commit in parentheses if the source was a git clone.
const char* build_name();

}  // namespace naru
