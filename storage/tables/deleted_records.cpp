// storage/tables/deleted_records.cpp
#include "storage/tables/deleted_records.hpp"

#include <limits>

#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::storage {
namespace {

constexpr double unknown_bytes = std::numeric_limits<double>::infinity();

// Extrapolates from the first rows.
double estimate_deleted(const RocksKv& store, BytesView from, BytesView first_kept) {
  constexpr double sample_bytes = 16'384;
  const auto rows = store.scan_with_erased(Family::stream, from, first_kept);
  const auto offset_of = [](BytesView key) {
    return StreamRecordKey::parse(key).value_or(StreamRecordKey{}).offset;
  };
  const std::uint64_t first = rows->valid() ? offset_of(rows->key()) : 0,
                      end = offset_of(first_kept);
  double bytes = 0;
  for (; rows->valid() && bytes < sample_bytes; rows->next())
    bytes += static_cast<double>(rows->key().size() + rows->value().size());
  if (!rows->valid()) return rows->status() ? bytes : unknown_bytes;
  if (end == 0) return unknown_bytes;
  return bytes * static_cast<double>(end - first) /
         static_cast<double>(offset_of(rows->key()) - first);
}

}  // namespace

DeletedRecords find_deleted_records(const RocksKv& store) {
  DeletedRecords deleted;
  for (Bytes from = lane_prefix(0); !from.empty();) {
    const auto next = store.scan_with_erased(Family::stream, from, {});
    if (!next->status()) return {{{Bytes{}, Bytes{}}}, unknown_bytes};
    if (!next->valid()) break;
    ByteReader key{next->key()};
    const std::uint16_t lane = key.u16();
    const BytesView stream = key.bytes(key.u8());
    // The erasures follow the streams of their lane.
    from = end_of_prefix(key.ok() ? stream_prefix(lane, stream) : next->key().substr(0, 2));
    if (!key.ok()) continue;
    const Bytes begin = stream_key(lane, stream, 0);
    const auto kept = store.scan(Family::stream, begin, from);
    const Bytes end = kept->valid() ? Bytes{kept->key()} : from;
    const double bytes = kept->status() ? estimate_deleted(store, begin, end) : 0;
    if (bytes != 0) deleted.ranges.emplace_back(begin, end);
    deleted.bytes += bytes;
  }
  return deleted;
}

}  // namespace naru::storage
