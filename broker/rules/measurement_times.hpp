// broker/rules/measurement_times.hpp
//
// MeasurementTimes says when the values were measured from which something was derived, such as an
// alert's event or a guard's rejection. An erasure of one of these times covers the derived value.
//
// A message carries them as a user property, so every copy has them: in a stream, in the dead
// letters and after a redrive. Its sender is the device. A frozen row has them in a MeasurementRow
// beside it.
//
// No IO. Values. Their fields are a stored format. Bounded by spans_max.
#pragma once

#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class MeasurementTimes {
 public:
  // Beyond this number, the last span grows to include each further one.
  static constexpr std::size_t spans_max = 64;

  struct Span {
    WallMillis from = 0, to = 0;  // Both ends belong to it.

    template <class Archive>
    void fields(Archive& a) {
      a(from, to);
    }
  };

  void add(Span span);
  void add(WallMillis at) { add({at, at}); }
  const std::vector<Span>& spans() const { return spans_; }
  // Returns true if the times are not known.
  bool empty() const { return spans_.empty(); }
  bool overlaps(WallMillis from, WallMillis to) const;

  // Returns the encoded MQTT property, or an empty string if the times are not known.
  Bytes as_property() const;
  // Returns no times unless the encoded properties have a well-formed one.
  static MeasurementTimes from_properties(BytesView properties);

  template <class Archive>
  void fields(Archive& a) {
    a(spans_);
  }

 private:
  std::vector<Span> spans_;
};

// Under a command's name: the times of the values that its guard has rejected.
struct MeasurementRow {
  std::vector<MeasurementTimes> entries;

  template <class Archive>
  void fields(Archive& a) {
    a(entries);
  }
};

}  // namespace naru::broker
