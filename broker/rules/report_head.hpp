// broker/rules/report_head.hpp
//
// ReportHead is what a rule with `to $state` has found out about a message. With the rule's output
// it makes a Report (broker/fleet/device/report.hpp). It travels to the device's lane after the
// rule's name, in the note of the append.
//
// No IO. Values and pure functions.
#pragma once

#include <span>
#include <vector>

#include "broker/rules/evidence.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

struct ReportHead {
  // Append only.
  enum class Kind : std::uint8_t {
    sample,  // The payload is a JSON object.
    batch,   // The payload is that of encode_batch().
    lost,    // The rule could not take the report, so older values may be outdated.
  };

  Kind kind = Kind::sample;
  // Of a batch: that of the message, with the time of the oldest sample.
  Evidence evidence{};

  // Returns the text of the note.
  Bytes encode(BytesView rule) const;
  // Reads the note of any format version. What it cannot read is a sample without evidence.
  static ReportHead decode(BytesView note_text);

  bool operator==(const ReportHead&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(kind, evidence);
  }
};

// The member of a report in which a rule's `position` puts the coordinates.
inline constexpr BytesView own_position_name = "own_position";

struct BatchSample {
  Evidence evidence;  // From the sample's own time.
  BytesView json;
};

// Dead letters store a batch, so its form is that of format version 3: [["NOTE",{...}],...].
// REQUIRES: the oldest sample is first.
Bytes encode_batch(std::span<const BatchSample> samples);
// The samples borrow the payload. Returns none if it is not a batch.
std::vector<BatchSample> decode_batch(BytesView payload);

}  // namespace naru::broker
