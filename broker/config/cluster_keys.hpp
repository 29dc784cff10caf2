// broker/config/cluster_keys.hpp
//
// The keys that all nodes of a cluster share, from the file that cluster_key_file names: one line
// of 64 hexadecimal digits, or two while the key is changed. Who has one belongs to the cluster.
//
// Edge: reads a file. Any thread, at start and at a reload. Bounded: two keys.
#pragma once

#include <string>
#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

// One or two different ones of cluster::seal_key_bytes, in their order: the first is used, both are
// understood. An error says "FILE:LINE: " and what to do; where the file cannot be read, which is
// Errc::io, there is no line.
Result<std::vector<Bytes>> read_cluster_keys(const std::string& path);

}  // namespace naru::broker
