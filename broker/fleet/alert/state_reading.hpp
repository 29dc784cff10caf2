// broker/fleet/alert/state_reading.hpp
//
// StateReading holds the values of one device's reported state that an AlertSet reads. It can take
// them from an encoded row without decoding the document.
//
// No IO. Used on one thread, and reused so that it stops allocating. It borrows the row or the
// leaves. Bounded by state_bytes_max for each input.
#pragma once

#include "broker/fleet/device/fix_filter.hpp"
#include "broker/rules/measurement_times.hpp"
#include "broker/rules/value.hpp"

namespace naru::broker {

class AlertSet;

// The leaves that had the position in one version of a state. An ordinary report moves no leaf.
struct FixHint {
  std::uint64_t version = 0;  // 0 if there is no hint.
  std::size_t latitude = 0, longitude = 0;
};

class StateReading {
 public:
  struct Field {
    JsonSpan value;     // Null if it was removed, and missing if it has never been reported.
    WallMillis at = 0;  // 0 if it is missing.
  };

  void read(const AlertSet& set, const StateSection& reported, const FixFilter& fixes,
            WallMillis now);
  // Reads the row that an ordinary report of time `at` has produced, and updates the hint.
  void read(const AlertSet& set, BytesView row, const FixFilter& fixes, WallMillis at,
            FixHint& hint);

  const Field& field(std::size_t input) const { return fields_[input]; }
  const std::optional<GeoPoint>& position() const { return position_; }
  WallMillis position_at() const { return position_at_; }
  WallMillis newest_at() const;  // Of all reported values.
  // These add the time of each value at or below a leaf's path, and of each coordinate.
  void add_times(BytesView path, MeasurementTimes& times) const;
  void add_position_times(MeasurementTimes& times) const;

 private:
  struct Leaf {
    BytesView path, value;
    WallMillis at = 0;
  };

  void read_fields(const AlertSet& set);
  FixHint find_fix(const FixFilter& fixes, WallMillis now, std::uint64_t version);
  const StateLeaves& decoded();

  std::vector<Leaf> leaves_, removals_;
  const StateLeaves* decoded_ = nullptr;  // Null until a row's leaves are needed in that form.
  StateLeaves copies_;
  Texts texts_;
  std::vector<Field> fields_;
  std::optional<GeoPoint> position_;
  WallMillis position_since_ = 0, position_at_ = 0;  // Of the older and the newer coordinate.
};

}  // namespace naru::broker
