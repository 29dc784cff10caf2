// broker/fleet/erasure/upload_screen.hpp
//
// UploadScreen keeps the samples of a device's erased ranges out of streams and state, when they
// arrive after the erasure. It acknowledges them, or the device would send them again.
//
// A batch loses only those samples, unless its array cannot be found. A message that has lost a
// sample is not retained either. Unlike an erasure, the screen never searches a payload for times:
// it drops only what the device's history would date within a range.
//
// No IO. Used on one shard. Owned by ShardFleet.
#pragma once

#include "broker/fleet/erasure/erasure_matcher.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"

namespace naru::broker {

class UploadScreen {
 public:
  UploadScreen(LaneContext& context, LaneFleet& fleet) : context_(context), fleet_(fleet) {}

  // Removes the erased samples from the append. Returns false if it has answered the append,
  // because nothing is left of it.
  bool admit(hop::StreamAppend& append);

 private:
  // Each returns false if nothing is left. screen_report() has answered the report then.
  bool screen_report(hop::StreamAppend& report, const ErasedSpans& erased);
  bool screen_record(hop::StreamAppend& record, const ErasedSpans& erased);
  // Returns true if the record would have erased data with this message.
  bool is_erased(const hop::StreamAppend& record, const storage::MessageRef& message,
                 const ErasedSpans& erased);
  // Returns the message without the erased elements of this array. Returns null if it has no such
  // array, or if no element is left.
  storage::MessageRef keep_elements(const hop::StreamAppend& record, BytesView split,
                                    const ErasedSpans& erased);
  // `newest` is the time of the newest sample that the report has lost, or 0 if that is not known.
  // Answers the report if it has lost all.
  void drop_samples(const hop::StreamAppend& report, WallMillis newest, bool has_lost_all);
  void withdraw_retained(const storage::MessageRef& message);

  LaneContext& context_;
  LaneFleet& fleet_;
  std::optional<ErasureMatcher> matcher_;  // Made when it is first needed with `rules_version_`.
  std::uint64_t rules_version_ = 0;
};

}  // namespace naru::broker
