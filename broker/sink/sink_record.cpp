#include "broker/sink/sink_record.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/rules/expansion.hpp"
#include "broker/text/ascii_case.hpp"

namespace naru::broker {

namespace {

constexpr std::size_t beside_it = 256;  // Headers that all have, and what a client library keeps.
constexpr BytesView headers_of_all[] = {"sequence", "epoch",     "publish", "received_at",
                                        "topic",    "client_id", "part",    "parts"};

constexpr std::size_t topic_size_max = 249;

}  // namespace

// Others can never be there, and waiting for one would hold up everybody's records.
bool is_kafka_topic(BytesView name) {
  return !name.empty() && name.size() <= topic_size_max && name != "." && name != ".." &&
         is_alphanumeric_or(name, "._-");
}

std::optional<SinkHeader> SinkHeader::parse(std::string_view line, TextFault& fault) {
  const auto fail = [&fault](std::string why) {
    fault = {0, std::move(why)};
    return std::nullopt;
  };
  const std::size_t end = std::min(line.find(' '), line.size());
  const std::size_t begin = std::min(line.find_first_not_of(' ', end), line.size());
  const std::string_view name = line.substr(0, end);
  if (begin == line.size())
    return fail("expected a name and a value, such as: vehicle ${device_no}");
  if (std::ranges::find(headers_of_all, name) != std::end(headers_of_all)) {
    return fail("every record already has a header '" + std::string{name} + "'");
  }
  auto value = KeyTemplate::parse(line.substr(begin), fault);
  fault.at += begin;
  if (!value) return std::nullopt;
  return SinkHeader{Bytes{name}, std::move(*value)};
}

SinkParcel parcel_of(const std::vector<SinkRecord>& records) {
  SinkParcel parcel{static_cast<std::uint32_t>(records.size()), 0, 0};
  for (const SinkRecord& each : records) {
    std::size_t size = each.key.size() + each.message->encoded().size() + beside_it;
    for (const auto& [name, value] : each.headers) size += name.size() + value.size();
    parcel.bytes += static_cast<std::uint32_t>(size);
    parcel.received_at = each.message->view().stamp.received_at;
  }
  return parcel;
}

std::vector<SinkRecord> SinkRecords::of(const storage::StreamRow& row,
                                        const RecordZones& zones) const {
  std::vector<SinkRecord> records;
  const RecordZones::Zone zone = zones.find(row);
  for (const storage::StreamRow& each : expand(row)) add(each, zone, records);
  for (std::size_t i = 0; i < records.size(); ++i) {
    records[i].part = static_cast<std::uint32_t>(i + 1);
    records[i].parts = static_cast<std::uint32_t>(records.size());
  }
  return records;
}

void SinkRecords::add(const storage::StreamRow& row, const RecordZones::Zone& zone,
                      std::vector<SinkRecord>& records) const {
  storage::MessageRef message = row.message ? storage::Message::decode(*row.message) : nullptr;
  if (!message) return;
  SinkRecord& record = records.emplace_back();
  record.key = row.key;
  record.sequence = row.sequence;
  record.zone = zone;
  if (topic_) {
    KeyTemplate::Made made = topic_->make(message->view(), zone.get());
    if (made.note == StreamNote::none) {
      record.topic = std::move(made.key);
    } else {
      record.fault = "no topic: " + Bytes{name(made.note)} + ", " + made.note_text;
    }
  }
  for (const SinkHeader& header : headers_) {
    KeyTemplate::Made made = header.value.make(message->view(), zone.get());
    if (made.note == StreamNote::none) record.headers.emplace_back(header.name, made.key);
  }
  record.message = std::move(message);
}

}  // namespace naru::broker
