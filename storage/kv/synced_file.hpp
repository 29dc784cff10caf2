// storage/kv/synced_file.hpp
//
// Writes the small files that lie beside the store and must survive a power loss.
//
// File IO, on any thread.
#pragma once

#include <string>

#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::storage {

// Ends the name of a file that is being written, or whose write was interrupted.
inline constexpr const char* draft_suffix = ".new";

// Syncs a file or a directory.
Result<void> sync_path(const std::string& path);

// Replaces the file atomically, and syncs it and its directory.
Result<void> write_synced_file(const std::string& path, BytesView content, unsigned mode = 0640);

// Sets up to `bytes` aside, so that the next write_synced_file() succeeds on a full disk.
void reserve_next_write(const std::string& path, std::size_t bytes);

}  // namespace naru::storage
