// storage/tables/erasure_rows.hpp
//
// The record and the rows of an erasure.
//
//   family   key            value
//   stream   lane 0xff id   StreamsErased, until this node has rewritten the records that it covers
//   stream   lane 0xff 0    an empty StreamsErased: the lane has had an erasure
//
// These keys follow all streams of the lane, so a copy of the lane gets an erasure after its
// records.
//
// No IO. Values. Frozen like every released body (storage/tables/records.hpp).
#pragma once

#include <optional>
#include <vector>

#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"
#include "storage/base/clock.hpp"

namespace naru::storage {

struct ErasureScope {
  Bytes device;
  WallMillis from = 0, to = UINT64_MAX;  // Both ends belong to the range.
  bool any_key = false;                  // Also covers what the device has sent under other keys.

  bool is_whole() const { return from == 0 && to == UINT64_MAX; }
  bool contains(WallMillis time) const { return from <= time && time <= to; }
  template <class Archive>
  void fields(Archive& a) {
    a(device, from, to, any_key);
  }
};

struct ErasedStream {
  Bytes name;
  std::uint64_t end = 0;  // Records from this offset on are newer than the erasure.
  // Records that were measured in the range and received after it. Ascending.
  std::vector<std::uint64_t> offsets{};
  template <class Archive>
  void fields(Archive& a) {
    a(name, end, offsets);
  }
};

struct StreamsErased {
  std::uint64_t id = 0;  // The packed position of the record.
  ErasureScope scope{};
  std::vector<ErasedStream> streams{};
  template <class Archive>
  void fields(Archive& a) {
    a(id, scope, streams);
  }
};

struct ErasureKey {
  static constexpr std::uint8_t tag = 0xff;  // In place of the length of a stream's name.
  std::uint16_t lane = 0;
  std::uint64_t id = 0;
};

inline Bytes erasure_key(std::uint16_t lane, std::uint64_t id) {
  Bytes key;
  ByteWriter writer{key};
  writer.u16(lane);
  writer.u8(ErasureKey::tag);
  writer.u64(id);
  return key;
}

// Returns nothing for any other key of Family::stream.
inline std::optional<ErasureKey> parse_erasure_key(BytesView key) {
  ByteReader in{key};
  ErasureKey parsed{in.u16()};
  if (in.u8() != ErasureKey::tag) return std::nullopt;
  parsed.id = in.u64();
  return in.done() ? std::optional{parsed} : std::nullopt;
}

}  // namespace naru::storage
