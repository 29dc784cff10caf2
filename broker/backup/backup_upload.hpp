// broker/backup/backup_upload.hpp
//
// BackupUpload adds one backup to a destination. Call send(), confirm that this node is still the
// writer, and call commit(). See backup_manifest.hpp for the stored form.
//
// Each call blocks, on the thread of its destination.
#pragma once

#include <map>

#include "broker/backup/stored_backups.hpp"

namespace naru::broker {

class BackupUpload {
 public:
  // Of `head`, the upload fills in has_site_files, the sizes and the manifest.
  explicit BackupUpload(BackupHead head) : head_(std::move(head)) {}

  // Sends the chunks that the destination lacks, and reads each of them back. `site_files` is
  // empty, or the destination encrypts.
  Result<void> send(BackupDestination& destination, const std::filesystem::path& directory,
                    BytesView site_files);
  // Writes the head, and returns all backups, with this one last. Fails if another backup has
  // appeared since send() began, because its writer may have deleted chunks of this one.
  Result<StoredBackups> commit(BackupDestination& destination) const;

 private:
  struct KnownChunk {
    Bytes name;
    bool needs_check = false;  // Set until it has been read, if this upload must read it.
  };

  Result<void> find_known_chunks(BackupDestination& destination);
  // Returns the chunk's name.
  Result<Bytes> send_chunk(BackupDestination& destination, BytesView content);
  Result<ChunkNames> send_stream(BackupDestination& destination, std::istream& in,
                                 const Bytes& label);

  BackupHead head_;
  std::uint64_t number_ = 0;
  std::map<Bytes, KnownChunk> known_;  // The chunks that it may use, by their digest.
};

}  // namespace naru::broker
