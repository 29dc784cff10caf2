// broker/fleet/erasure/erasing_store.hpp
//
// ErasingStore is a store as the committer and the readers of streams must use it. An erased record
// keeps its key and has an empty value, so a reader passes its offset without a record or a gap.
//
// A scan of streams must stay within one lane, and the inner store must unpack packs.
//
// Threads as for KvStore. The arguments must outlive it.
#pragma once

#include "broker/fleet/erasure/erasure_index.hpp"

namespace naru::broker {

class ErasingStore final : public storage::KvStore {
 public:
  ErasingStore(storage::KvStore& inner, ErasureIndex& index) : inner_(inner), index_(index) {}

  Result<std::optional<Bytes>> get(storage::Family family, BytesView key,
                                   storage::Reach reach) const override;
  std::unique_ptr<storage::KvIterator> scan(storage::Family family, BytesView from,
                                            BytesView to) const override;
  Result<void> commit(const storage::Batch& batch, storage::Durability durability) override {
    return index_.commit(inner_, batch, durability);
  }

 private:
  // Call it before the read: by the time an erasure leaves the index, its records are blanks.
  std::shared_ptr<const LaneErasures> erasures_at(storage::Family family, BytesView key) const;

  storage::KvStore& inner_;
  ErasureIndex& index_;
};

}  // namespace naru::broker
