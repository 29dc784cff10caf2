// broker/replication/host/entry_batches.hpp
//
// A batch holds the entries that a leader proposes together for lanes with the same voters. The
// leader compresses it once. It is sent and stored in that form, and the entries are its slices.
//
// The packed form is one byte of storage::Packing and the bytes.
//
// Pure functions. Bytes from another node or from the disk are validated.
#pragma once

#include "cluster/raft/entry_data.hpp"
#include "storage/tables/compression.hpp"

namespace naru::broker {

using SharedBatch = std::shared_ptr<const cluster::raft::EntryBatch>;

inline constexpr std::size_t entry_batch_bytes_max = std::size_t{256} << 10;

// REQUIRES: `plain` has at most entry_batch_bytes_max.
SharedBatch pack_batch(Bytes plain);
// Returns null if it is malformed.
SharedBatch unpack_batch(SharedBytes packed);

// Where an entry's data is, among the batches of a message or of a block of the log.
struct BatchSlice {
  std::size_t batch = 0, offset = 0, size = 0;

  // Returns null data if there is no such slice.
  cluster::raft::EntryData in(const std::vector<SharedBatch>& batches) const;

  template <class Archive>
  void fields(Archive& a) {
    a(batch, offset, size);
  }
};

}  // namespace naru::broker
