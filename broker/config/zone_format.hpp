// broker/config/zone_format.hpp
//
// Checks the shapes of a zone against the format version. A node of an earlier release would leave
// out a zone that it cannot read, and raise none of its alerts.
//
// No IO. Any thread. Below the latest version it costs as much as loading the zone.
#pragma once

#include "storage/base/bytes.hpp"
#include "storage/base/format_version.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

// An error names the form that needs a later version. Other faults are not reported.
Result<void> check_zone_format(BytesView definition, FormatVersion version);

}  // namespace naru::broker
