// broker/net/sink/file/compressed_file.hpp
//
// Makes a compressed copy of a file, or a Parquet file of its rows.
//
// Edge: files. Any thread, which it keeps for as long as it takes. Holds at most one row group.
#pragma once

#include <filesystem>

#include "broker/connector/encoding/compressor.hpp"

namespace naru::broker {

inline constexpr FileCompression file_compressions[] = {
    FileCompression::none, FileCompression::gzip, FileCompression::zstd};

// True: the copy is whole and synced. REQUIRES: a compression.
bool compress(FileCompression compression, const std::filesystem::path& from,
              const std::filesystem::path& to);
// Returns true if the Parquet file is complete and synced. `from` has the lines of a TableLayout.
bool convert_to_parquet(FileCompression compression, const std::filesystem::path& from,
                        const std::filesystem::path& to);

}  // namespace naru::broker
