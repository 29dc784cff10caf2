// storage/tables/lane_rows.cpp
#include "storage/tables/lane_rows.hpp"

#include <utility>
#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"
#include "storage/tables/state_changes.hpp"

namespace naru::storage {

Body device_row_body(DeviceRowName name, Bytes value) {
  constexpr BytesView base_kinds = "psgnil";
  const auto kind = static_cast<char>(name.kind);
  if (base_kinds.find(kind) == BytesView::npos)
    return DevicePut{static_cast<std::uint8_t>(kind), Bytes{name.id}, std::move(value)};
  return ConsumerPut{Bytes{device_rows_stream}, Bytes{'\0', kind}.append(name.id),
                     std::move(value)};
}

std::optional<DeviceRowName> device_row_name(BytesView stream, BytesView consumer) {
  if (stream != device_rows_stream || consumer.size() < 2 || consumer[0] != '\0')
    return std::nullopt;
  return DeviceRowName{static_cast<DeviceRowKind>(consumer[1]), consumer.substr(2)};
}

std::optional<DeviceRowName> device_row_name(const Body& body) {
  if (const auto* const row = std::get_if<ConsumerPut>(&body))
    return device_row_name(row->stream, row->consumer);
  if (const auto* const row = std::get_if<DevicePut>(&body))
    return DeviceRowName{static_cast<DeviceRowKind>(row->kind), row->id};
  if (const auto* const logged = std::get_if<StatesChanged>(&body)) {
    const StateChange change = StateChange::first_of(logged->changes);
    if (change.version != 0) return DeviceRowName{DeviceRowKind::state, change.device};
  }
  return std::nullopt;
}

ConsumerPut record_row_body(const RecordRow& row) {
  ConsumerPut body{Bytes{record_rows_stream}, Bytes(1, '\0').append(row.name), {}};
  if (row.version == 0) return body;
  ByteWriter{body.cursor}.u64(row.version);
  body.cursor += row.value;
  return body;
}

ConsumerPut record_totals_body(std::uint64_t newest, std::uint64_t count) {
  ConsumerPut body = record_row_body({{}, newest});
  ByteWriter{body.cursor}.u64(count);
  return body;
}

std::optional<RecordRow> parse_record_row(BytesView stream, BytesView consumer, BytesView cursor) {
  if (stream != record_rows_stream || !consumer.starts_with('\0')) return std::nullopt;
  // After a restore, every stream has a row for its gaps, whose name starts with two zero bytes.
  if (consumer.substr(1).starts_with('\0')) return std::nullopt;
  ByteReader in{cursor};
  return RecordRow{consumer.substr(1), in.u64(), in.rest()};
}

}  // namespace naru::storage
