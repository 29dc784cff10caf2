// broker/fleet/device/tag_sheet.hpp
//
// TagSheet is a spreadsheet with a row for each device and a column for each tag.
//
// No IO. A value. Bounded like parse_device_sheet().
#pragma once

#include "broker/fleet/device/tag_change.hpp"
#include "broker/text/device_ids.hpp"

namespace naru::broker {

struct TagSheet : DeviceSheet {
  // Checks the whole file, and drops rows that repeat another. An error names the line.
  static Result<TagSheet> parse(BytesView saved);

  // An empty cell removes its tag.
  TagChange change_of(const Row& row) const;
};

}  // namespace naru::broker
