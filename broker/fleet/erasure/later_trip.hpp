// broker/fleet/erasure/later_trip.hpp
//
// A trip starts where the device stood, so its record can quote a position from an earlier range of
// time. An erasure of that range removes only the position: the trip can be another renter's.
//
// No IO. Any thread.
#pragma once

#include <array>

#include "broker/rules/measurement_times.hpp"
#include "broker/text/json/json_scan.hpp"
#include "broker/text/parse_number.hpp"
#include "storage/tables/erasure_rows.hpp"
#include "storage/tables/message.hpp"

namespace naru::broker {

// Returns the message without the positions from before its trip, which a second call leaves as it
// is. Returns null unless it is the record of a trip that began after the range.
inline storage::MessageRef redact_later_trip(storage::MessageView message,
                                             const storage::ErasureScope& scope) {
  if (!message.topic.starts_with("$events/trips/") || scope.from > scope.to ||
      scope.contains(message.stamp.received_at))
    return nullptr;
  const std::array paths{JsonPath{Bytes{"started_at"}}, JsonPath{Bytes{"start"}},
                         JsonPath{Bytes{"end"}}};
  std::array<JsonSpan, 3> found{};
  if (!scan_json(message.payload, paths, found)) return nullptr;
  const WallMillis started_at = parse_number<WallMillis>(found[0].raw).value_or(0);
  const auto carried = MeasurementTimes::from_properties(message.properties);
  const Bytes property = carried.as_property();
  const std::size_t property_at = message.properties.find(property);
  if (started_at <= scope.to || carried.empty() || property_at == BytesView::npos) return nullptr;

  Bytes payload{message.payload}, properties{message.properties};
  const auto remove_place = [&payload](const JsonSpan& place) {
    if (place.kind != JsonSpan::Kind::object) return;
    for (auto at = payload.find(place.raw); at != Bytes::npos; at = payload.find(place.raw))
      payload.replace(at, place.raw.size(), "null");
  };
  remove_place(found[1]);
  // The time of an end from before the trip comes last; see trip_event().
  if (carried.spans().back().to < started_at) remove_place(found[2]);
  MeasurementTimes kept;
  for (const MeasurementTimes::Span& each : carried.spans()) {
    if (each.from >= started_at) kept.add(each);
  }
  message.payload = payload;
  message.properties = properties.replace(property_at, property.size(), kept.as_property());
  return storage::Message::make(message);
}

}  // namespace naru::broker
