// broker/sink/series/point_layout.hpp
//
// PointLayout makes a point of a time series from a record: a name, tags, fields and a time.
//
// No IO. Never changes after its construction. Reads each payload once.
#pragma once

#include <optional>
#include <vector>

#include "broker/sink/service/service_setup.hpp"
#include "broker/sink/sink_record.hpp"

namespace naru::broker {

struct SeriesPoint {
  Bytes name;
  // Sorted by name. A tag whose template cannot be filled is left out.
  std::vector<std::pair<BytesView, Bytes>> tags;
  // Objects are flattened to names with dots, and nulls are left out. Values point into `selected`.
  std::vector<std::pair<Bytes, JsonSpan>> fields;
  std::optional<std::uint64_t> time_ns;  // Empty if the record has no time of its own.
  Bytes selected;
};

class PointLayout {
 public:
  static constexpr std::size_t fields_max = 1'000, field_name_bytes_max = 512;

  // `name_key` is the key of the option for the name.
  PointLayout(ServiceSetup& setup, BytesView name_key);

  // REQUIRES: `point` is empty. It must not be moved afterwards.
  Result<void> make(const SinkRecord& record, SeriesPoint& point) const;
  bool has_tag(BytesView name) const;

  // The options `tag`, `fields` and `time`.
  static ServiceOptions options();

 private:
  // A template, and where its fields are in paths_.
  struct Slot {
    KeyTemplate text;
    std::size_t first_path = 0;
  };
  std::optional<Slot> add_slot(ServiceSetup& setup, BytesView key, BytesView text);

  std::vector<JsonPath> paths_;  // Those of selection_ come first.
  Selection selection_;
  std::optional<Slot> name_, time_;
  std::vector<std::pair<Bytes, Slot>> tags_;  // Without any, the record's key is the tag `key`.
};

}  // namespace naru::broker
