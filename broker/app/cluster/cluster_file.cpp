#include "broker/app/cluster/cluster_file.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "storage/base/archive.hpp"
#include "storage/kv/synced_file.hpp"

namespace naru::broker {

namespace {

std::string path_in(const std::string& directory) { return directory + "/cluster"; }

}  // namespace

Result<ClusterRow> read_cluster_row(const std::string& directory) {
  const std::string path = path_in(directory);
  std::ifstream file{path, std::ios::binary};
  ClusterRow row;
  if (!file.is_open() && errno == ENOENT) return row;
  if (!file.is_open()) return Error{Errc::io, "cannot read " + path + ": " + std::strerror(errno)};
  const Bytes bytes{std::istreambuf_iterator<char>{file}, {}};
  if (!decode_fields(bytes, row)) {
    return Error{Errc::invalid,  // Errc::corrupt would set the intact store aside.
                 path +
                     " is damaged, so this node cannot identify its cluster. Restore a backup, or "
                     "move the data directory aside to join as a new node"};
  }
  if (row.format < 1 || row.format > 2)
    return Error{Errc::newer, path + " was written by a later release"};
  return row;
}

bool has_cluster_file(const std::string& directory) {
  std::error_code unknown;  // Reading the file reports it.
  return std::filesystem::exists(path_in(directory), unknown) || unknown;
}

bool has_replicas_elsewhere(const std::string& directory) {
  const auto row = read_cluster_row(directory);
  cluster::founding::Kept kept;
  if (!row || !cluster::founding::decode_kept(row->kept, kept) || !kept.joined) return false;
  return kept.joined->is_replicated() &&
         std::ranges::count(kept.joined->members, false, &cluster::DirectoryMember::removed) >= 3;
}

bool knows_other_members(const std::string& directory) {
  const auto row = read_cluster_row(directory);
  cluster::founding::Kept kept;
  return row && cluster::founding::decode_kept(row->kept, kept) && kept.joined &&
         kept.joined->members.size() > 1;
}

Result<void> write_cluster_row(const std::string& directory, const ClusterRow& row) {
  Bytes bytes;
  encode_fields(row, bytes);
  auto written = storage::write_synced_file(path_in(directory), bytes);
  constexpr std::size_t growth_bytes = 128 << 10;
  storage::reserve_next_write(path_in(directory), bytes.size() + growth_bytes);
  return written;
}

}  // namespace naru::broker
