// broker/start/store_layers.cpp
#include "broker/start/store_layers.hpp"

namespace naru::broker {

Result<StoreLayers> open_store_layers(storage::KvStore& disk, std::size_t tail_bytes,
                                      ErasureIndex& erasures, const storage::Batch& first_rows) {
  StoreLayers layers;
  layers.rows = std::make_unique<storage::PackingStore>(disk, tail_bytes);
  layers.erasing = std::make_unique<ErasingStore>(*layers.rows, erasures);
  auto step = layers.rows->load();
  if (step && tail_bytes == 0) step = layers.rows->drain();  // A single node has founded a cluster.
  if (step) step = layers.erasing->commit(first_rows, storage::Durability::synced);
  if (!step) return step.error();
  return layers;
}

}  // namespace naru::broker
