// broker/rules/payload/decompress.hpp
//
// Decompresses a device's payload.
//
// No IO. Any thread. Bounded by the caller's limit, which applies while decompressing.
#pragma once

#include <cstdint>
#include <optional>

#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

// In the order of the words of the option. `automatic` goes by the magic bytes.
enum class PayloadCompression : std::uint8_t { none, automatic, gzip, zstd, lz4, snappy };

// Returns nothing if the payload is to be read as it is. An error states the cause.
Result<std::optional<Bytes>> decompress_payload(PayloadCompression compression, BytesView payload,
                                                std::size_t bytes_max);

}  // namespace naru::broker
