// storage/tables/compression.hpp
//
// LZ4 for rows that hold many records. The stored form is the plain size, as LEB128, and one block.
//
// Pure functions. Any thread.
#pragma once

#include <optional>
#include "storage/base/bytes.hpp"

namespace naru::storage {

inline constexpr std::size_t compressible_bytes_max = std::size_t{64} << 20;

// REQUIRES: 0 < plain.size() <= compressible_bytes_max.
void append_compressed(BytesView plain, Bytes& out);
// Returns nothing if the bytes are malformed.
std::optional<Bytes> decompress(BytesView compressed);

}  // namespace naru::storage
