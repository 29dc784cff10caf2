// broker/backup/backup_manifest.hpp
//
// The stored form of a backup, below the folder of its key in a BackupDestination:
//
//   backups/000042-20270109T161101Z   A BackupHead. It is written last, and makes the backup exist.
//   chunks/42-DIGEST                  At most backup_chunk_bytes of a file, or of a BackupManifest.
//
// 42 is the backup's number, one more than that of the newest backup when its upload began. DIGEST
// is BackupKey::digest_of() the chunk. A head lists the chunks of its manifest, and the manifest
// lists those of each file. A head is a version byte and its fields; a manifest is only its fields.
//
// A node that has lost its role as the writer may go on uploading or deleting for any time. These
// rules keep it from harming the next writer, without a lock in the destination:
//
// - An upload uses only the chunks of the newest backup, and those with its own number, which an
//   interrupted upload has left.
// - A node deletes only by a list of backups that it had read before it last confirmed its role.
//   It spares the newest backup of that list, and all chunks with a higher number.
//
// No IO. Any thread.
#pragma once

#include <optional>
#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

inline constexpr std::size_t backup_chunk_bytes = std::size_t{2} << 20;
inline constexpr const char* backup_heads_folder = "backups/";
inline constexpr const char* backup_chunks_folder = "chunks/";

using ChunkNames = std::vector<Bytes>;  // Without their folder, in the order of the content.

struct BackupHead {
  WallMillis taken_at = 0;
  bool is_cluster = false;
  bool has_site_files = false;
  Bytes restore{};               // BackupOwner::restore of the data.
  std::uint64_t bytes = 0;       // Of all its chunks, before compression.
  std::uint64_t sent_bytes = 0;  // Of those that the destination did not have yet.
  ChunkNames manifest{};

  template <class Archive>
  void fields(Archive& a) {
    a(taken_at, is_cluster, has_site_files, restore, bytes, sent_bytes, manifest);
  }
};

struct BackupEntry {
  Bytes path;  // Relative to the backup's directory.
  bool is_directory = false;
  ChunkNames chunks{};

  template <class Archive>
  void fields(Archive& a) {
    a(path, is_directory, chunks);
  }
};

struct BackupManifest {
  std::vector<BackupEntry> entries;  // A directory is before its content.
  ChunkNames site_files;             // Of an encoded JoinOffer. Empty without a key.

  template <class Archive>
  void fields(Archive& a) {
    a(entries, site_files);
  }
};

Bytes encode_backup_head(const BackupHead& head);
// Fails with Errc::newer for the head of a later release, and otherwise with Errc::corrupt.
Result<BackupHead> decode_backup_head(BytesView bytes);
// No path or chunk name of the result leaves its directory.
std::optional<BackupManifest> decode_backup_manifest(BytesView bytes);

Bytes make_backup_name(std::uint64_t number, WallMillis taken_at);
// Takes the name of a backup or a chunk. Returns 0 for any other name.
std::uint64_t backup_number_of(BytesView name);

}  // namespace naru::broker
