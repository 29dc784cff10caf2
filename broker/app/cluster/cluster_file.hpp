// broker/app/cluster/cluster_file.hpp
//
// The file `cluster` in the data directory: what a node keeps about its cluster before it has a
// store open. How often it has started is in it, too, since its datagrams are sealed with a key
// that belongs to one start.
//
// Edge: writes a new file, syncs it, and puts it in the place of the old one. One thread at a time.
// Bounded by the members of a cluster.
#pragma once

#include <string>

#include "cluster/lanes/founding_messages.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

struct ClusterRow {
  std::uint8_t format = 1;  // 2: with what is kept of lanes on their way.
  std::uint32_t incarnation = 0;
  Bytes kept;    // cluster::founding::Kept, encoded.
  Bytes moving;  // cluster::move::Kept, encoded; empty: none.
  template <class Archive>
  void fields(Archive& a) {
    a(format, incarnation, kept);
    if (format == 2) a(moving);
  }
};

// One without anything where there is no such file.
Result<ClusterRow> read_cluster_row(const std::string& directory);
bool has_cluster_file(const std::string& directory);
// Returns true if the file names a replicated cluster that has a majority without this node.
bool has_replicas_elsewhere(const std::string& directory);
// Returns true if the file names a cluster that has or had another member.
bool knows_other_members(const std::string& directory);
Result<void> write_cluster_row(const std::string& directory, const ClusterRow& row);

}  // namespace naru::broker
