// broker/sink/series/influx_schema.hpp
//
// InfluxSchema keeps one device from setting the type of a field in InfluxDB. It rejects a line
// whose value has an odd type. A value that is not odd, but cannot be stored under its own name,
// moves to a field with its type in the name, such as speed__float. For InfluxDB 3, it also
// applies InfluxShares.
//
// Each item is one line of the sink's own line protocol. Only pending items are read.
//
// No IO. Any thread. Owned by the sink. Bounded by FieldTypes.
#pragma once

#include <mutex>
#include <span>

#include "broker/net/http_client/http_transport.hpp"
#include "broker/sink/series/influx_shares.hpp"
#include "broker/sink/series/line_fields.hpp"

namespace naru::broker {

class InfluxSchema {
 public:
  explicit InfluxSchema(Bytes sink) : sink_(std::move(sink)) {}

  // Returns true at first, and some time after a failed query, a conflict or a new column.
  bool needs_field_keys(Instant now) const;
  // Takes the response to SHOW FIELD KEYS. Any other text leaves the known types as they are.
  void load_field_keys(const HttpReply& reply, bool is_version_3, Instant now);

  void screen(std::span<BatchItem> items);
  void on_stored(std::span<const BatchItem> items);
  // Returns true if InfluxDB's message names a type conflict, and lines were changed to avoid it.
  bool avoid_conflict(BytesView message, std::span<BatchItem> items);

 private:
  enum class Action : std::uint8_t { keep, move, reject };
  Action choose_action(const LineFields& field) const;
  void screen_types(BatchItem& item);
  void log_move(const LineFields& field);

  const Bytes sink_;
  mutable std::mutex mutex_;  // Guards the members below.
  FieldTypes types_;
  std::optional<Instant> loaded_at_;
  std::optional<InfluxShares> shares_;  // Set once InfluxDB 3 has listed its fields.
  // Set by a failed query, and by a conflict, which an operator may resolve. Cleared by a load.
  bool is_stale_ = false;
  // Set by their log lines; cleared by a load.
  bool has_logged_move_ = false, has_logged_share_ = false;
};

}  // namespace naru::broker
