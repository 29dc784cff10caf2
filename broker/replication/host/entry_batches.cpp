// broker/replication/host/entry_batches.cpp
#include "broker/replication/host/entry_batches.hpp"

#include <utility>

namespace naru::broker {

using cluster::raft::EntryBatch;
using storage::Packing;

SharedBatch pack_batch(Bytes plain) {
  constexpr std::size_t bytes_min = 1'024;  // Fewer do not shrink enough to pay for the time.
  Bytes packed{static_cast<char>(Packing::zstd)};
  if (plain.size() >= bytes_min) storage::append_zstd(plain, packed);
  if (plain.size() < bytes_min || packed.size() >= plain.size())
    packed.assign(1, static_cast<char>(Packing::none)).append(plain);
  return std::make_shared<const EntryBatch>(
      EntryBatch{std::move(plain), std::make_shared<const Bytes>(std::move(packed))});
}

SharedBatch unpack_batch(SharedBytes packed) {
  if (!packed || packed->empty()) return nullptr;
  const Packing packing = storage::packing_of_row(*packed);
  const BytesView bytes = BytesView{*packed}.substr(1);
  if (packed->front() != static_cast<char>(packing)) return nullptr;
  std::optional<Bytes> plain =
      packing == Packing::none ? Bytes{bytes} : unpack_bytes(packing, bytes);
  if (!plain || plain->size() > entry_batch_bytes_max) return nullptr;
  return std::make_shared<const EntryBatch>(EntryBatch{std::move(*plain), std::move(packed)});
}

cluster::raft::EntryData BatchSlice::in(const std::vector<SharedBatch>& batches) const {
  if (batch >= batches.size()) return {};
  const BytesView plain = batches[batch]->plain;
  if (size == 0 || offset > plain.size() || size > plain.size() - offset) return {};
  return {batches[batch], plain.substr(offset, size)};
}

}  // namespace naru::broker
