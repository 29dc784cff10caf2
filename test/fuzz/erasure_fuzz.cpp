// test/fuzz/erasure_fuzz.cpp
//
// Goal: no stored row or audit record makes an erasure read out of bounds, and blanking is final.
// Method: the input is tried as a row or pack, and as the payload of an audit record and of a late
// report, event or trip, and as the properties of a message.

#include "broker/fleet/erasure/lane_erasures.hpp"
#include "broker/fleet/erasure/later_trip.hpp"
#include "broker/fleet/erasure/stated_times.hpp"
#include "broker/rules/measurement_times.hpp"
#include "storage/base/check.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::broker {
namespace {

[[gnu::noinline]] void check_blank(BytesView row) {
  storage::StreamRow blank;
  storage::MessageView message;
  NARU_CHECK(is_blank_record(row) && storage::decode_row(row, blank));
  NARU_CHECK(storage::decode_message(*blank.message, message) && message.payload.empty());
}

void erase_in(BytesView value) {
  LaneErasures erasures;
  erasures.put(
      {std::make_shared<storage::StreamsErased>(storage::StreamsErased{1, {"car"}, {{"s", 100}}})});
  const auto blank = [&](std::uint64_t offset, BytesView row) {
    std::optional<Bytes> made = erasures.blank("s", offset, row);
    if (made) check_blank(*made);
    return made;
  };
  const std::optional<Bytes> once = storage::rewrite_records(50, value, blank);
  if (once) NARU_CHECK(!storage::rewrite_records(50, *once, blank));
}

storage::ErasureScope erased_range() { return {"car", 1'767'258'000'000, 1'767'259'000'000}; }

void redact_as_trip(BytesView payload) {
  const storage::ErasureScope scope = erased_range();
  MeasurementTimes times;
  times.add(scope.from);
  times.add({1'767'260'000'000, 1'767'261'000'000});
  const Bytes properties = times.as_property();
  storage::MessageView trip;
  trip.topic = "$events/trips/drive/car";
  trip.properties = properties;
  trip.payload = payload;
  const storage::MessageRef once = redact_later_trip(trip, scope);
  if (!once) return;
  const storage::MessageView& left = once->view();
  NARU_CHECK(!MeasurementTimes::from_properties(left.properties).overlaps(scope.from, scope.to));
  const storage::MessageRef twice = redact_later_trip(left, scope);
  NARU_CHECK(!twice || twice->view().properties == left.properties);
}

void read_times(BytesView value) {
  const storage::ErasureScope scope = erased_range();
  static_cast<void>(match_report_times(scope, value));
  static_cast<void>(match_event_times(scope, value));
  if (value.size() > UINT16_MAX) return;
  Bytes property{"\x26"};
  ByteWriter writer{property};
  writer.block16("naru-measured-at");
  writer.block16(value);
  const Bytes written = MeasurementTimes::from_properties(property).as_property();
  NARU_CHECK(MeasurementTimes::from_properties(written).spans().size() <=
             MeasurementTimes::spans_max);
}

}  // namespace
}  // namespace naru::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using naru::storage::Message;
  naru::storage::MessageView audit;
  audit.topic = "$events/audit";
  audit.payload = {reinterpret_cast<const char*>(data), size};
  naru::broker::read_times(audit.payload);
  naru::broker::redact_as_trip(audit.payload);
  naru::broker::erase_in(audit.payload);
  naru::broker::erase_in(naru::storage::encode_row(
      naru::storage::StreamRow{"uid:0", 1, 0, {}, Message::encoded_of(Message::make(audit))}));
  return 0;
}
