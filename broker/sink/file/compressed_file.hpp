// broker/sink/file/compressed_file.hpp
//
// The steps that finish a file: screening its JSON lines, compression and conversion to Parquet.
//
// Edge: files. Any thread, which it keeps for as long as it takes. Holds at most one row group.
#pragma once

#include <filesystem>

#include "broker/sink/encoding/compressor.hpp"
#include "broker/sink/odd_fields.hpp"

namespace naru::broker {

inline constexpr FileCompression file_compressions[] = {
    FileCompression::none, FileCompression::gzip, FileCompression::zstd};

// Replaces a file of JSON lines atomically if it has odd fields, by way of `temporary`. Returns
// false if reading or writing fails.
bool screen_json_lines(OddFields& fields, const std::filesystem::path& path,
                       const std::filesystem::path& temporary);
// True: the copy is whole and synced. REQUIRES: a compression.
bool compress(FileCompression compression, const std::filesystem::path& from,
              const std::filesystem::path& to);
// Returns true if the Parquet file is complete and synced. `from` has the lines of a TableLayout.
bool convert_to_parquet(FileCompression compression, const std::filesystem::path& from,
                        const std::filesystem::path& to);

}  // namespace naru::broker
