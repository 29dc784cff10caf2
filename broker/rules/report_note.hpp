// broker/rules/report_note.hpp
//
// ReportNote is what a rule with `to $state` has found out about a report. It travels to the
// device's lane in the text of the append's note. Earlier releases read only the leading time.
//
// No IO. A value.
#pragma once

#include <span>
#include <vector>
#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

struct ReportNote {
  // A device's clock may be this far ahead of the broker's and still count as right.
  static constexpr WallMillis clock_tolerance = 10'000;

  WallMillis time = 0;       // Of measurement, at most that of arrival; 0 if the report has none.
  bool is_ahead = false;     // Set if the stated time was beyond the tolerance.
  bool is_unmerged = false;  // Set if the rule could not take the report; the payload is then {}.
  bool is_untimed = false;   // Set if the stated time was 0, as from a clock that was never set.
  // Set if the payload is [["TEXT OF A NOTE",{...}],...], oldest sample first. Needs format
  // version 3.
  bool is_batch = false;

  // A time in the future would keep newer values out of the state, so it is capped.
  static ReportNote of_time(double stated, WallMillis arrival);
  static ReportNote parse(BytesView note_text);
  Bytes text(BytesView rule) const;
};

// The member of a report in which a rule's `position` puts the coordinates.
inline constexpr BytesView own_position_name = "own_position";

struct BatchSample {
  ReportNote note;
  BytesView json;
};

Bytes encode_batch(std::span<const BatchSample> samples);
// The samples borrow the payload. Returns none if it is not a batch.
std::vector<BatchSample> decode_batch(BytesView payload);

}  // namespace naru::broker
