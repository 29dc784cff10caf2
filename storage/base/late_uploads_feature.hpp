// storage/base/late_uploads_feature.hpp
//
// A feature of format version 6; see features_6.hpp.
#pragma once

#include "storage/base/format_version.hpp"

namespace naru::feature {

// At version 5 an open distance searches all later records for late reports.
inline constexpr Feature late_uploads{6, "noting when late reports were received"};

}  // namespace naru::feature
