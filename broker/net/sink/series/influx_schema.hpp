// broker/net/sink/series/influx_schema.hpp
//
// InfluxSchema keeps one device from setting the type of a field in InfluxDB. It rejects a line
// whose value has an odd type. A value that is not odd, but cannot be stored under its own name,
// moves to a field with its type in the name, such as speed__float.
//
// Each item is one line of the sink's own line protocol. Only pending items are read.
//
// No IO. Any thread. Owned by the sink. Bounded by FieldTypes.
#pragma once

#include <mutex>
#include <span>

#include "broker/connector/batch_queue.hpp"
#include "broker/connector/field_types.hpp"

namespace naru::broker {

class InfluxSchema {
 public:
  explicit InfluxSchema(Bytes sink) : sink_(std::move(sink)) {}

  // Returns true at first, and some time after a conflict, which an operator may have resolved.
  bool needs_field_keys(Instant now) const;
  // Takes the response to SHOW FIELD KEYS. Any other text leaves the known types as they are.
  void load_field_keys(BytesView response, Instant now);

  void screen(std::span<BatchItem> items);
  void on_stored(std::span<const BatchItem> items);
  // Returns true if InfluxDB's message names a type conflict, and lines were changed to avoid it.
  bool avoid_conflict(BytesView message, std::span<BatchItem> items);

 private:
  void screen_line(BatchItem& item);

  const Bytes sink_;
  mutable std::mutex mutex_;  // Guards the members below.
  FieldTypes types_;
  std::optional<Instant> loaded_at_;
  // Set by a conflict and by its log line; cleared by load_field_keys().
  bool has_conflict_ = false, has_warned_ = false;
};

}  // namespace naru::broker
