// broker/text/version_order.hpp
//
// The order of versions such as 1.10.0, v2.1 and 1.10.0-rc1. The dashboard has the same order in
// web/ui/versions.ts.
//
// Sans-IO; pure. Any thread. Linear in the length, and exact for any number of digits.
#pragma once

#include <cstdint>

#include "storage/base/bytes.hpp"

namespace naru::broker {

enum class VersionForm : std::uint8_t {
  none,     // Other text, such as north, 2026-12-31 or 1.5kg.
  integer,  // 3
  decimal,  // 3.10, which is a number or a version.
  version,  // 3.10.0 with any suffix, v3, v3.10 or 3.10-rc1.
};

VersionForm version_form(BytesView text);

// Returns true if one text can only be a version, and the other can be one.
inline bool are_versions(BytesView a, BytesView b) {
  // Rules compare text for each message, and its first byte rules out most of it.
  if (a.empty() || (a[0] > '9' && a[0] != 'v' && a[0] != 'V')) return false;
  const VersionForm first = version_form(a);
  if (first == VersionForm::none) return false;
  const VersionForm second = version_form(b);
  return second == VersionForm::version ||
         (first == VersionForm::version && second != VersionForm::none);
}

// Returns -1, 0 or 1 as `a` is before, level with or after `b`. This is a strict weak order of all
// texts: integers and decimals count as versions, and other text follows in the order of its bytes.
//
// The numbers decide first, and a missing number is 0: v1.10 is level with 1.10.0. Then a suffix
// that begins with - or ~ comes before no suffix, and any other suffix comes after it. Digits in a
// suffix compare as numbers: 1.0.0-rc2, 1.0.0-rc10, 1.0.0, 1.0.0+build5.
int compare_versions(BytesView a, BytesView b);

}  // namespace naru::broker
