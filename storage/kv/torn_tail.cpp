#include "storage/kv/torn_tail.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <optional>

#include "storage/base/crc32c.hpp"
#include "storage/kv/synced_file.hpp"

namespace naru::storage {

namespace {

// A log is a series of 32 KiB blocks. A record lies in one or more fragments, none of which crosses
// a block. A fragment is a masked CRC-32C of its type and data (4 bytes, little endian), the length
// of its data (2), its type (1) and the data. Fewer than 7 bytes at the end of a block are padding.
constexpr std::size_t log_block_bytes = std::size_t{32} * 1024;
constexpr std::size_t log_header_bytes = 7;
enum class FragmentType : std::uint8_t { full = 1, first, middle, last };

struct LogFragment {
  FragmentType type = FragmentType::full;
  std::size_t end = 0;
};

std::uint32_t little_endian(BytesView bytes) {
  std::uint32_t number = 0;
  for (std::size_t i = bytes.size(); i > 0; --i) {
    number = number << 8 | static_cast<std::uint8_t>(bytes[i - 1]);
  }
  return number;
}

std::uint32_t masked_crc(BytesView bytes) {
  const std::uint32_t crc = crc32c(bytes);
  return (crc >> 15 | crc << 17) + 0xa282ead8;
}

std::size_t skip_padding(std::size_t at) {
  const std::size_t left_in_block = log_block_bytes - at % log_block_bytes;
  return left_in_block < log_header_bytes ? at + left_in_block : at;
}

std::optional<LogFragment> fragment_at(BytesView log, std::size_t at) {
  at = skip_padding(at);
  if (at >= log.size()) return std::nullopt;
  const BytesView block = log.substr(at, log_block_bytes - at % log_block_bytes);
  if (block.size() < log_header_bytes) return std::nullopt;
  const auto type = static_cast<std::uint8_t>(block[6]);
  const std::size_t length = little_endian(block.substr(4, 2));
  if (type == 0 || log_header_bytes + length > block.size()) return std::nullopt;
  if (masked_crc(block.substr(6, 1 + length)) != little_endian(block.substr(0, 4))) {
    return std::nullopt;
  }
  return LogFragment{static_cast<FragmentType>(type), at + log_header_bytes + length};
}

// Returns the end of the complete record that begins there. A type that this release does not know
// counts as a record, so that a later release's log is never cut.
std::optional<std::size_t> record_at(BytesView log, std::size_t at) {
  std::optional<LogFragment> fragment = fragment_at(log, at);
  if (!fragment || fragment->type == FragmentType::middle || fragment->type == FragmentType::last) {
    return std::nullopt;
  }
  if (fragment->type != FragmentType::first) return fragment->end;
  do {
    fragment = fragment_at(log, fragment->end);
  } while (fragment && fragment->type == FragmentType::middle);
  if (!fragment || fragment->type != FragmentType::last) return std::nullopt;
  return fragment->end;
}

std::optional<Bytes> read_log_from(const std::string& path, std::uint64_t offset) {
  std::ifstream file{path, std::ios::binary | std::ios::ate};
  const std::streamoff size = file.tellg();
  if (size < static_cast<std::streamoff>(offset)) return std::nullopt;
  Bytes bytes(static_cast<std::size_t>(size) - static_cast<std::size_t>(offset), '\0');
  file.seekg(static_cast<std::streamoff>(offset));
  if (!file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()))) return std::nullopt;
  return bytes;
}

// Oldest first. A log's name is its number, with at least six digits.
std::vector<std::string> logs_in(const std::string& directory) {
  std::vector<std::string> paths;
  std::error_code error;
  for (std::filesystem::directory_iterator at{directory, error}, end; at != end;
       at.increment(error)) {
    if (at->path().extension() == ".log") paths.push_back(at->path().string());
  }
  std::ranges::sort(
      paths, {}, [](const std::string& path) { return std::pair{path.size(), BytesView{path}}; });
  return paths;
}

}  // namespace

LogScan scan_log(BytesView log) {
  LogScan scan;
  while (const auto end = record_at(log, scan.valid_bytes)) scan.valid_bytes = *end;
  const BytesView rest = log.substr(std::min(skip_padding(scan.valid_bytes), log.size()));
  scan.damage_is_zeros = rest.size() >= log_header_bytes && little_endian(rest.substr(4, 3)) == 0;
  // The damage may include a length, so a record can begin anywhere after it.
  for (std::size_t at = scan.valid_bytes; at < log.size() && !scan.has_record_after_damage; ++at) {
    scan.has_record_after_damage = record_at(log, at).has_value();
  }
  return scan;
}

LogDamage inspect_logs(const std::string& store_directory, bool is_unsynced) {
  LogDamage damage;
  bool is_in_middle = false;
  for (const std::string& path : logs_in(store_directory)) {
    const std::optional<Bytes> log = read_log_from(path, 0);
    if (!log) return {};
    const LogScan scan = is_unsynced && !damage.tails.empty() ? LogScan{} : scan_log(*log);
    const bool follows_damage = !damage.tails.empty() && scan.valid_bytes != 0;
    is_in_middle = is_in_middle || follows_damage || scan.has_record_after_damage;
    if (scan.damage_is_zeros) damage.zeroed_log = path;
    if (scan.valid_bytes != log->size())
      damage.tails.push_back({path, scan.valid_bytes, log->size()});
  }
  if (is_in_middle && !is_unsynced) damage.tails.clear();
  return damage;
}

// The truncation needs no sync. If a power loss undoes it, the next start does the same again.
Result<std::string> set_tail_aside(const TornTail& tail, const std::string& directory) {
  const std::optional<Bytes> bytes = read_log_from(tail.path, tail.valid_bytes);
  if (!bytes) return Error{Errc::io, "cannot read " + tail.path};
  std::string aside = directory + "/torn-" + std::filesystem::path{tail.path}.filename().string();
  const auto written = write_synced_file(aside, *bytes, 0600);
  if (!written) return written.error();
  std::error_code error;
  std::filesystem::resize_file(tail.path, tail.valid_bytes, error);
  if (error) return Error{Errc::io, "cannot truncate " + tail.path + ": " + error.message()};
  return aside;
}

}  // namespace naru::storage
