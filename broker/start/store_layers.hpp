// broker/start/store_layers.hpp
//
// The layers through which a running node uses its store:
//
//   committer, readers of streams --> ErasingStore --> PackingStore --> the disk
//
// A replica reads its streams through ReplicaReader in place of PackingStore.
//
// Uses the disk through KvStore only. Opened by the thread that starts the node.
#pragma once

#include <memory>

#include "broker/fleet/erasure/erasing_store.hpp"
#include "storage/tables/packing_store.hpp"

namespace naru::broker {

struct StoreLayers {
  std::unique_ptr<storage::PackingStore> rows;
  std::unique_ptr<ErasingStore> erasing;  // Of `rows`.
};

// Opens the layers, and syncs the start's first rows through them. With a `tail_bytes` of 0 it
// packs the tails of an earlier run. `erasures` must be loaded, and must outlive the result, as
// must `disk`.
Result<StoreLayers> open_store_layers(storage::KvStore& disk, std::size_t tail_bytes,
                                      ErasureIndex& erasures, const storage::Batch& first_rows);

}  // namespace naru::broker
