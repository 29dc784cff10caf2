// broker/fleet/lane/lane_telemetry.hpp
//
// LaneTelemetry merges the messages of rules with `to $state` into the devices' state documents.
//
// An ordinary report is only logged as a change; see StateDiffer.
//
// After any other report, it keeps the document decoded and writes it once for each event loop
// iteration, so a device's backlog of small messages does not write a large document for each.
// Every message still raises the version, and is answered after the commit that holds its change. A
// change that a device or a subscriber must hear of is written at once. The device's command
// replies and its disconnect stay behind the write, but its records in streams and queues can get
// ahead.
//
// No IO. Used on one shard. Owned by LaneFleet. Bounded by open_max documents.
#pragma once

#include <boost/container/small_vector.hpp>
#include <map>
#include "broker/fleet/device/device_clocks.hpp"
#include "broker/fleet/lane/lane_device_states.hpp"

namespace naru::broker {

class LaneStreams;

class LaneTelemetry {
 public:
  static constexpr std::size_t open_max = 32;

  LaneTelemetry(LaneContext& context, LaneStreams& streams, LaneDeviceStates& states)
      : context_(context), streams_(streams), states_(states) {}

  // Returns false, and does nothing, unless the report is ordinary. It is not answered.
  bool try_log(const hop::StreamAppend& report, const ReportHead& head, UnitDraft& unit);
  // Merges and answers a report that try_log() has not taken.
  void on_unusual(hop::StreamAppend& append, const ReportHead& head);
  // Returns the device's document if it has changes that are not written yet, or else null.
  const LaneDeviceStates::Draft* unwritten(BytesView device) const;
  // Call before anything else writes state. REQUIRES: no unit with records is being drafted.
  void flush();

 private:
  struct OpenDocument {
    LaneDeviceStates::Draft draft;  // Its device is the key in open_.
    std::size_t bytes = 0;          // At least its size.
    std::uint64_t changes = 0;
    boost::container::small_vector<ReplyTo, 1> replies{};
  };
  using OpenDocuments = std::map<Bytes, OpenDocument, std::less<>>;

  OpenDocuments::iterator open(BytesView device);
  enum class Merged : std::uint8_t {
    whole,    // The report will be answered when its document is written.
    in_part,  // The state has the rest, and the report becomes a dead letter.
    refused,  // The report becomes a dead letter.
    no_room,  // The same, because of max_devices.
  };
  struct MergeResult {
    Merged merged = Merged::whole;
    Bytes reason{};  // For the dead letter.
  };

  MergeResult merge(const hop::StreamAppend& append, const ReportHead& head);
  // Returns why the changed document cannot be stored. It is then left unchanged.
  std::optional<LaneDeviceStates::Verdict> merge_samples(OpenDocument& document,
                                                         const hop::StreamAppend& append,
                                                         const Report& report);
  // See DeviceClocks.
  void make_way(LaneDeviceStates::Draft& draft, const hop::StreamAppend& append,
                const Report& report);
  void write(OpenDocuments::iterator document);

  LaneContext& context_;
  LaneStreams& streams_;
  LaneDeviceStates& states_;
  OpenDocuments open_;
  DeviceClocks clocks_;
};

}  // namespace naru::broker
