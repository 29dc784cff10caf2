// broker/backup/backup_upload.cpp
#include "broker/backup/backup_upload.hpp"

#include <fstream>
#include <sstream>

#include "storage/base/archive.hpp"
#include "storage/base/check.hpp"
#include "storage/base/crc32c.hpp"

namespace naru::broker {
namespace {

// All backups share an unchanged chunk. Each upload reads one in this many of those again, so that
// a chunk which the destination has damaged does not spoil every later backup.
constexpr std::uint64_t chunk_check_period = 16;

std::uint64_t next_backup_number(const StoredBackups& backups) {
  return backups.empty() ? 1 : backup_number_of(backups.back().name) + 1;
}

}  // namespace

Result<void> BackupUpload::find_known_chunks(BackupDestination& destination) {
  const Result<StoredBackups> backups = list_backups(destination);
  if (!backups) return backups.error();
  number_ = next_backup_number(*backups);
  Result<std::set<Bytes>> of_newest = std::set<Bytes>{};
  if (!backups->empty()) of_newest = find_backup_chunks(destination, backups->back());
  if (!of_newest && !is_backup_damage(of_newest.error())) return of_newest.error();
  const auto present = destination.list(backup_chunks_folder);
  if (!present) return present.error();
  for (const Bytes& name : *present) {
    const bool is_left_over = backup_number_of(name) == number_;
    if (!is_left_over && !(of_newest && of_newest->contains(name))) continue;
    const bool has_turn = (crc32c(name) + number_) % chunk_check_period == 0;
    known_[name.substr(name.find('-') + 1)] = {name, is_left_over || has_turn};
  }
  return {};
}

Result<Bytes> BackupUpload::send_chunk(BackupDestination& destination, BytesView content) {
  if (auto running = destination.check_running(); !running) return running.error();
  const Bytes digest = destination.key().digest_of(content);
  KnownChunk& chunk = known_[digest];
  if (std::exchange(chunk.needs_check, false)) {
    Result<Bytes> stored = destination.get(backup_chunks_folder + chunk.name);
    if (!stored && !is_backup_damage(stored.error())) return stored;
    if (!stored) chunk.name.clear();
  }
  if (!chunk.name.empty()) return chunk.name;
  Bytes name = std::to_string(number_) + '-' + digest;
  if (auto put = destination.put(backup_chunks_folder + name, content); !put) return put.error();
  Result<Bytes> stored = destination.get(backup_chunks_folder + name);
  if (!stored) return stored;
  head_.sent_bytes += content.size();
  chunk.name = name;
  return name;
}

Result<ChunkNames> BackupUpload::send_stream(BackupDestination& destination, std::istream& in,
                                             const Bytes& label) {
  ChunkNames names;
  Bytes block(backup_chunk_bytes, '\0');
  while (in.read(block.data(), std::ssize(block)) || in.gcount() != 0) {
    const BytesView content{block.data(), static_cast<std::size_t>(in.gcount())};
    Result<Bytes> name = send_chunk(destination, content);
    if (!name) return name.error();
    head_.bytes += content.size();
    names.push_back(std::move(*name));
  }
  if (!in.eof() || in.bad()) return Error{Errc::io, label + ": cannot be read"};
  return names;
}

Result<void> BackupUpload::send(BackupDestination& destination,
                                const std::filesystem::path& directory, BytesView site_files) {
  NARU_CHECK(site_files.empty() || destination.key().encrypts());
  if (auto found = find_known_chunks(destination); !found) return found;
  BackupManifest manifest;
  std::error_code error;
  std::filesystem::recursive_directory_iterator at{directory, error};
  for (; !error && at != std::filesystem::recursive_directory_iterator{}; at.increment(error)) {
    BackupEntry& entry = manifest.entries.emplace_back();
    entry.path = at->path().lexically_relative(directory).string();
    entry.is_directory = at->is_directory(error);
    if (error) break;
    if (entry.is_directory) continue;
    std::ifstream in{at->path(), std::ios::binary};
    Result<ChunkNames> chunks = send_stream(destination, in, at->path().string());
    if (!chunks) return chunks.error();
    entry.chunks = std::move(*chunks);
  }
  if (error) return Error{Errc::io, directory.string() + ": " + error.message()};

  const auto send_bytes = [&](Bytes bytes, ChunkNames& names) -> Result<void> {
    std::istringstream in{std::move(bytes)};
    Result<ChunkNames> chunks = send_stream(destination, in, "the manifest");
    if (!chunks) return chunks.error();
    names = std::move(*chunks);
    return {};
  };
  head_.has_site_files = !site_files.empty();
  if (auto sent = send_bytes(Bytes{site_files}, manifest.site_files); !sent) return sent;
  Bytes encoded;
  encode_fields(manifest, encoded);
  return send_bytes(std::move(encoded), head_.manifest);
}

Result<StoredBackups> BackupUpload::commit(BackupDestination& destination) const {
  Result<StoredBackups> backups = list_backups(destination);
  if (!backups) return backups;
  if (next_backup_number(*backups) != number_)
    return Error{Errc::busy, destination.name() + ": its newest backup changed during the upload"};
  const Bytes name = make_backup_name(number_, head_.taken_at);
  const auto put = destination.put(backup_heads_folder + name, encode_backup_head(head_));
  if (!put) return put.error();
  if (auto stored = destination.get(backup_heads_folder + name); !stored) return stored.error();
  backups->push_back({name, head_});
  return backups;
}

}  // namespace naru::broker
