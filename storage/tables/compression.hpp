// storage/tables/compression.hpp
//
// Compression for rows that hold many records. With LZ4, the stored form is the plain size, as
// LEB128, and one block. With zstd, it is one frame that states its size.
//
// Pure functions. Any thread.
#pragma once

#include <optional>
#include "storage/base/bytes.hpp"
#include "storage/base/format_version.hpp"

namespace naru::storage {

inline constexpr std::size_t compressible_bytes_max = std::size_t{64} << 20;

// REQUIRES: 0 < plain.size() <= compressible_bytes_max.
void append_compressed(BytesView plain, Bytes& out);
// Returns nothing if the bytes are malformed.
std::optional<Bytes> decompress(BytesView compressed);

// The same with zstd, which saves a further third of JSON.
void append_zstd(BytesView plain, Bytes& out);
std::optional<Bytes> decompress_zstd(BytesView frame);

// The values are the first bytes of the rows.
enum class Packing : std::uint8_t { none = 1, lz4 = 2, zstd = 3 };

constexpr Packing packing_of(FormatVersion version) {
  if (supports(version, feature::zstd_packs)) return Packing::zstd;
  return supports(version, feature::packed_logs) ? Packing::lz4 : Packing::none;
}

Packing packing_of_row(BytesView value);
// These choose among the functions above. REQUIRES: `packing` is not none.
void append_packed(Packing packing, BytesView plain, Bytes& out);
std::optional<Bytes> unpack_bytes(Packing packing, BytesView packed);

}  // namespace naru::storage
