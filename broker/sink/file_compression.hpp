// broker/sink/file_compression.hpp
//
// How a file sink compresses its finished files.
#pragma once

#include <cstdint>

namespace naru::broker {

// In the order of the values of the option `compression`.
enum class FileCompression : std::uint8_t { none, gzip, zstd };

}  // namespace naru::broker
