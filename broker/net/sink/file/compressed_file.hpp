// broker/net/sink/file/compressed_file.hpp
//
// Makes a compressed copy of a file.
//
// Edge: files. Any thread, which it keeps for as long as it takes. Bounded by copy_bytes of memory.
#pragma once

#include <filesystem>
#include <string_view>

#include "broker/connector/file_compression.hpp"

namespace naru::broker {

inline constexpr FileCompression file_compressions[] = {
    FileCompression::none, FileCompression::gzip, FileCompression::zstd};
std::string_view ending_of(FileCompression compression);  // .gz, .zst or nothing.

// True: the copy is whole and synced. REQUIRES: a compression.
bool compress(FileCompression compression, const std::filesystem::path& from,
              const std::filesystem::path& to);

}  // namespace naru::broker
