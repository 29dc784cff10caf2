// broker/backup/backup_manifest.cpp
#include "broker/backup/backup_manifest.hpp"

#include <algorithm>
#include <filesystem>
#include <format>

#include "broker/text/ascii_case.hpp"
#include "broker/text/format_utc.hpp"
#include "broker/text/parse_number.hpp"
#include "storage/base/archive.hpp"

namespace naru::broker {
namespace {

constexpr std::uint8_t backup_head_version = 1;

bool are_chunk_names(const ChunkNames& names) {
  return std::ranges::all_of(names, [](const Bytes& name) { return backup_number_of(name) != 0; });
}

bool is_safe_entry(const BackupEntry& entry) {
  const std::filesystem::path path{entry.path};
  return !path.empty() && !entry.path.contains('\0') && path.is_relative() &&
         std::ranges::none_of(path, [](const auto& part) { return part == ".."; }) &&
         are_chunk_names(entry.chunks);
}

}  // namespace

Bytes encode_backup_head(const BackupHead& head) {
  Bytes bytes(1, static_cast<char>(backup_head_version));
  encode_fields(head, bytes);
  return bytes;
}

Result<BackupHead> decode_backup_head(BytesView bytes) {
  const std::uint8_t version = bytes.empty() ? 0 : static_cast<std::uint8_t>(bytes.front());
  if (version > backup_head_version)
    return Error{Errc::newer, "was written by a later release; install that release"};
  BackupHead head;
  if (version == 0 || !decode_fields(bytes.substr(1), head) || !are_chunk_names(head.manifest))
    return Error{Errc::corrupt, "is damaged"};
  return head;
}

std::optional<BackupManifest> decode_backup_manifest(BytesView bytes) {
  BackupManifest manifest;
  if (!decode_fields(bytes, manifest) || !std::ranges::all_of(manifest.entries, is_safe_entry) ||
      !are_chunk_names(manifest.site_files))
    return std::nullopt;
  return manifest;
}

Bytes make_backup_name(std::uint64_t number, WallMillis taken_at) {
  return std::format("{:06}-{}", number, format_utc("%Y%m%dT%H%M%SZ", taken_at));
}

std::uint64_t backup_number_of(BytesView name) {
  const std::size_t dash = name.find('-');
  if (dash == BytesView::npos || !is_alphanumeric_or(name, "-")) return 0;
  return parse_number(name.substr(0, dash)).value_or(0);
}

}  // namespace naru::broker
