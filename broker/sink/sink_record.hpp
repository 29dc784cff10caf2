// broker/sink/sink_record.hpp
//
// SinkRecord is one record as a sink's target gets it; SinkRecords makes them of what a stream
// holds, which is the one place where one record of the stream may become several.
//
// Sans-IO; pure. Lives on the sink's thread. Bounded by the stored record.
#pragma once

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/rules/record_zones.hpp"
#include "broker/sink/sink_feed.hpp"
#include "storage/tables/message.hpp"
#include "storage/tables/stream_records.hpp"

namespace naru::broker {

// What records have beside their payload, where its template can be filled.
struct SinkHeader {
  Bytes name;
  KeyTemplate value;

  // "NAME TEMPLATE". Nothing: there is a fault.
  static std::optional<SinkHeader> parse(std::string_view line, TextFault& fault);
};

// Whether Kafka can have a topic of this name.
bool is_kafka_topic(BytesView name);

struct SinkRecord {
  Bytes key;
  std::uint64_t sequence = 0;  // Of the key, in its stream.
  storage::MessageRef message;
  std::uint32_t part = 1, parts = 1;  // Of those that one record of the stream became.
  Bytes topic{};                      // By the template; empty where the target has none.
  Bytes fault{};                      // Why there is none.
  std::vector<std::pair<Bytes, Bytes>> headers{};  // Name and value.
  RecordZones::Zone zone{};                        // Of the times in the payload that state none.
  std::uint64_t run = 0;                           // Of its offset; see MarkSource.
};

// Of those that one record of the stream has become.
SinkParcel parcel_of(const std::vector<SinkRecord>& records);

class SinkRecords {
 public:
  explicit SinkRecords(std::optional<KeyTemplate> topic, std::vector<SinkHeader> headers = {})
      : topic_(std::move(topic)), headers_(std::move(headers)) {}

  // Of an envelope a record for each part (expansion.hpp). Empty where its message is not one that
  // this release can read.
  std::vector<SinkRecord> of(const storage::StreamRow& row, const RecordZones& zones = {}) const;

 private:
  void add(const storage::StreamRow& row, const RecordZones::Zone& zone,
           std::vector<SinkRecord>& records) const;

  std::optional<KeyTemplate> topic_;
  std::vector<SinkHeader> headers_;
};

}  // namespace naru::broker
