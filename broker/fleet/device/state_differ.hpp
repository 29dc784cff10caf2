// broker/fleet/device/state_differ.hpp
//
// StateDiffer turns an ordinary report into a storage::StateChange, without decoding the document.
//
// A report is ordinary if it only replaces values that exist and are not newer, and leaves the
// delta and the fix as they are. The change then gives the same row as DeviceState::merge(), which
// takes all others.
//
// No IO. Used on one thread, and reused so that it stops allocating. Bounded by state_bytes_max.
#pragma once

#include <optional>
#include <vector>
#include "broker/fleet/device/device_state.hpp"
#include "broker/text/json/json_members.hpp"
#include "storage/base/byte_reader.hpp"

namespace naru::broker {

class StateDiffer {
 public:
  // Reads the fields that a report changes besides its values: version, updated_at and newest.
  // Returns false if the row is malformed.
  static bool read_head(ByteReader& row, DeviceState& head);

  // Returns StateChange::edits, valid until the next call, or nothing unless the report is
  // ordinary. `head` has the new values of those fields, and `at` is the time of the report.
  std::optional<BytesView> diff(BytesView row, const DeviceState& head, BytesView report,
                                WallMillis at, bool is_device_time = false);
  // These describe the last report that was ordinary. If it has coordinates, it is so only while
  // the device's FixFilter has no doubt.
  const ReplacedValues& replaced() const { return replaced_; }
  bool has_coordinates() const { return move_.has_coordinates(); }

 private:
  struct Value {
    std::uint64_t prefix = 0;  // The first bytes of the path, which decide most comparisons.
    BytesView path;            // As in StateLeaf. In paths_.
    BytesView json;
    bool is_different = false;  // From the stored value.
  };

  bool flatten();
  bool edit_reported(ByteReader& row, std::size_t left_at_head, WallMillis at, bool is_device_time);
  bool keeps_delta(ByteReader& row);

  std::vector<JsonMember> members_;
  std::vector<char> paths_;  // Never grows beyond its capacity, so views stay valid.
  std::vector<Value> values_;
  std::size_t bytes_ = 0;  // As DeviceState::bytes(), after the change.
  Bytes head_, edits_;
  ReplacedValues replaced_;
  OrdinaryMove move_;
};

}  // namespace naru::broker
