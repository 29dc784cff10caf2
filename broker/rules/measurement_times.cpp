// broker/rules/measurement_times.cpp
#include "broker/rules/measurement_times.hpp"

#include "broker/mqtt/properties.hpp"
#include "broker/text/parse_number.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/byte_writer.hpp"

namespace naru::broker {
namespace {

// Its value is a list such as "1767258000000,1767258060000-1767258120000".
constexpr BytesView measured_property = "naru-measured-at";

}  // namespace

void MeasurementTimes::add(Span span) {
  const auto includes = [&](const Span& each) {
    return each.from <= span.from && span.to <= each.to;
  };
  if (std::ranges::any_of(spans_, includes)) return;
  if (spans_.size() < spans_max) return spans_.push_back(span);
  spans_.back() = {std::min(spans_.back().from, span.from), std::max(spans_.back().to, span.to)};
}

bool MeasurementTimes::overlaps(WallMillis from, WallMillis to) const {
  return std::ranges::any_of(spans_,
                             [&](const Span& each) { return each.from <= to && from <= each.to; });
}

Bytes MeasurementTimes::as_property() const {
  if (empty()) return {};
  Bytes text, property;
  for (const Span& each : spans_) {
    text.append(text.empty() ? "" : ",").append(std::to_string(each.from));
    if (each.to != each.from) text.append("-").append(std::to_string(each.to));
  }
  ByteWriter writer{property};
  writer.u8(mqtt::property::user_property);
  writer.block16(measured_property);
  writer.block16(text);
  return property;
}

MeasurementTimes MeasurementTimes::from_properties(BytesView properties) {
  MeasurementTimes times;
  ByteReader block{properties};
  for (mqtt::Property property; mqtt::next_user_property(block, property);) {
    if (property.bytes != measured_property) continue;
    for (BytesView list = property.value; !list.empty();) {
      BytesView span = take_until(list, ',');
      const auto from = parse_number<WallMillis>(take_until(span, '-'));
      const auto to = span.empty() ? from : parse_number<WallMillis>(span);
      if (!from || !to || *to < *from) return {};
      times.add({*from, *to});
    }
  }
  return times;
}

}  // namespace naru::broker
