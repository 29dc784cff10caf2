// storage/tables/compression.hpp
//
// Compression for rows that hold many records. They are written with zstd, as one frame that states
// its size. Format 3 has LZ4 instead: the plain size, as LEB128, and one block.
//
// Pure functions. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include "storage/base/bytes.hpp"

namespace naru::storage {

inline constexpr std::size_t compressible_bytes_max = std::size_t{64} << 20;

// REQUIRES: plain.size() <= compressible_bytes_max.
void append_zstd(BytesView plain, Bytes& out);
// Returns nothing if the bytes are malformed.
std::optional<Bytes> decompress_zstd(BytesView frame);

// The values are the first bytes of the rows.
enum class Packing : std::uint8_t { none = 1, lz4 = 2, zstd = 3 };

Packing packing_of_row(BytesView value);
// Returns nothing if the bytes are malformed. REQUIRES: `packing` is not none.
std::optional<Bytes> unpack_bytes(Packing packing, BytesView packed);

}  // namespace naru::storage
