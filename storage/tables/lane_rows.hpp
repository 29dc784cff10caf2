// storage/tables/lane_rows.hpp
//
// How the rows of a lane's device table and record table are stored. No other file knows this.
//
// Those of the base format version are ConsumerPut records of two streams that no configuration
// can define. The leading zero byte hides them from the routes that list and delete consumers.
//
//   stream     consumer           cursor
//   $devices   0, kind, id        the row
//   $records   0, kind '/' name   version, value
//   $records   0                  the newest version, the number of records
//
// Later kinds of device rows are DevicePut records. Pure functions; views borrow the arguments.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include "storage/tables/records.hpp"

namespace naru::storage {

inline constexpr BytesView device_rows_stream = "$devices", record_rows_stream = "$records";

enum class DeviceRowKind : char {
  presence = 'p',
  state = 's',
  guard = 'g',
  shadow = 'n',
  shadows = 'i',
  lorawan = 'l',
  // These need format version 3.
  unfit_values = 'u',
  waiting_guard = 'w',
  hold = 'h',
  last_fix = 'f',
  alerts = 'a',
  trips = 'r',
  tags = 't',
  // These need format version 4.
  sender = 'c',
  measurement_times = 'm',
  timed_guard = 'd',
  fix_doubt = 'x',
  alert_state = 'e',  // Replaces `alerts`.
  trip_state = 'o',   // Replaces `trips`.
  timeline = 'y',
  gaps = 'b',
  late_samples = 'q',  // The name after the id is a number.
  tag_history = 'v',
  // These need format version 5.
  mqtt_sender = 'k',
  mapped = 'j',
  served = 'z',
  pause = 'P',
  // These need format version 6.
  late_uploads = 'L',
  offline_choice = 'O',
  traffic = 'T',
};

// Returns true for the kinds of row that telemetry changes.
constexpr bool follows_reports(DeviceRowKind kind) {
  using enum DeviceRowKind;
  constexpr std::array kinds{state,    unfit_values, last_fix,     fix_doubt,
                             alerts,   trips,        alert_state,  trip_state,
                             timeline, gaps,         late_samples, late_uploads};
  return std::ranges::count(kinds, kind) != 0;
}

struct DeviceRowName {
  DeviceRowKind kind = DeviceRowKind::presence;
  BytesView id;  // The device's. A zero byte and a name, as of a shadow, can follow.

  BytesView device() const { return id.substr(0, id.find('\0')); }
  // Returns true for the two rows whose id can be a rule's key, which may contain a zero byte.
  bool is_in_slot() const {
    return kind == DeviceRowKind::presence || kind == DeviceRowKind::state;
  }
  // Returns the id under which the device table lists the row.
  BytesView owner() const { return is_in_slot() ? id : device(); }
};

// An empty value deletes the row.
Body device_row_body(DeviceRowName name, Bytes value);
// Each returns nothing unless it is given a device's row, or a leader's change to one.
std::optional<DeviceRowName> device_row_name(BytesView stream, BytesView consumer);
std::optional<DeviceRowName> device_row_name(const Body& body);

struct RecordRow {
  BytesView name;             // KIND/NAME, or empty for the totals.
  std::uint64_t version = 0;  // 0 deletes the record. In the totals, the newest one.
  BytesView value{};
};

ConsumerPut record_row_body(const RecordRow& row);
ConsumerPut record_totals_body(std::uint64_t newest, std::uint64_t count);
// Returns nothing unless it is given a row of the record table.
std::optional<RecordRow> parse_record_row(BytesView stream, BytesView consumer, BytesView cursor);

}  // namespace naru::storage
