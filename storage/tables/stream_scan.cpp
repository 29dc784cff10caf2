// storage/tables/stream_scan.cpp
#include "storage/tables/stream_scan.hpp"

#include "storage/tables/schema.hpp"

namespace naru::storage {

Result<std::uint64_t> scan_stream_step(
    const KvStore& store, StreamRecordKey from, std::uint64_t end,
    const std::function<void(std::uint64_t offset, StreamRow& row)>& visit) {
  constexpr std::size_t step_bytes = std::size_t{1} << 20;
  if (from.offset >= end) return end;
  const auto rows = store.scan(Family::stream, stream_key(from.lane, from.stream, from.offset),
                               stream_key(from.lane, from.stream, end));
  StreamRow row;
  for (std::size_t bytes = 0; rows->valid(); rows->next()) {
    const auto key = StreamRecordKey::parse(rows->key());
    if (!key) continue;
    if (bytes > step_bytes) return key->offset;
    bytes += rows->key().size() + rows->value().size();
    if (decode_row(rows->value(), row)) visit(key->offset, row);
  }
  if (const auto status = rows->status(); !status) return status.error();
  return end;
}

}  // namespace naru::storage
