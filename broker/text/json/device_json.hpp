// broker/text/json/device_json.hpp
//
// Repairs the JSON that firmware writes with printf and sends with sizeof: it may start with a byte
// order mark, end with zero bytes, and hold a bare nan or inf, which becomes null.
//
// No IO. Any thread. Linear in the payload.
#pragma once

#include <algorithm>

#include "broker/text/json/json_scan.hpp"
#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

// Returns valid JSON, or an error that names the offset of the first wrong byte in the payload.
Result<Bytes> repair_device_json(BytesView payload);

// Like scan_json(), which is all that valid JSON costs. For any other payload `repaired` gets the
// result of repair_device_json(), and `found` points into it. REQUIRES: `repaired` has no error.
inline bool scan_device_json(BytesView payload, std::span<const JsonPath> paths,
                             std::span<JsonSpan> found, Result<Bytes>& repaired) {
  if (scan_json(payload, paths, found)) return true;
  repaired = repair_device_json(payload);
  std::ranges::fill(found, JsonSpan{});
  return repaired && scan_json(*repaired, paths, found);
}

}  // namespace naru::broker
