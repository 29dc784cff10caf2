// storage/tables/packing_store.hpp
//
// PackingStore gives a single node the write path of a replica. A commit stores its stream records
// and state changes as one compressed block in Family::log, and keeps them in RowTails. When enough
// blocks have gathered, the next commits carry the packs of all tails, and then erase those blocks.
//
// Its readers get plain rows, from packs and tails alike. A store of a single node is complete only
// through this class.
//
// A deferred commit goes into the tails, but not yet to the inner store. The next other commit
// includes it, so a crash loses only the newest commits, and each of them whole.
//
// Any thread; commits wait for each other. The inner store must outlive it. The tails hold little
// more than `tail_bytes`, and the deferred commits at most `deferred_bytes_max`.
#pragma once

#include <mutex>
#include <optional>

#include "storage/kv/kv_store.hpp"
#include "storage/tables/row_tails.hpp"

namespace naru::storage {

inline constexpr char tail_block_tag = 't';  // A block's key is this and its number.

class PackingStore final : public KvStore {
 public:
  static constexpr std::size_t deferred_bytes_max = std::size_t{256} << 10;

  // With a `tail_bytes` of 0 it defers nothing. Any other value requires that no record is stored
  // twice, as a lane's move does.
  explicit PackingStore(KvStore& inner, std::size_t tail_bytes = 0)
      : inner_(inner), tail_bytes_(tail_bytes) {}

  // Reads the stored blocks. Call it once, before anything else.
  Result<void> load();
  // Packs all tails and erases all blocks.
  Result<void> drain();
  // Syncs the deferred commits, if there are any. Call it before you copy or close the inner store.
  Result<void> sync_deferred();

  Result<std::optional<Bytes>> get(Family family, BytesView key,
                                   Reach reach = Reach::disk) const override;
  std::unique_ptr<KvIterator> scan(Family family, BytesView from, BytesView to) const override;
  // A batch that cannot be deferred is synced instead.
  Result<void> commit(const Batch& batch, Durability durability) override;

 private:
  struct Blocks {
    std::uint64_t first = 1, next = 1;
    std::size_t bytes = 0;  // Since the last round began, before compression.
    // A round packs every tail, and so makes the blocks before `round_start` obsolete.
    std::uint64_t round_start = 0;
    std::optional<Bytes> next_tail{};  // Set during a round.
  };
  struct Deferred {
    Batch rows;
    Bytes block;  // The tails have it already.

    std::size_t bytes() const { return rows.size_bytes() + block.size(); }
  };
  void add_packs(std::size_t bytes, Blocks& blocks);
  bool can_defer(const Batch& batch) const;
  void split(const Batch& batch, Batch& rows);
  void apply_block();
  Result<void> write(const Batch& batch, Durability durability);

  KvStore& inner_;
  const std::size_t tail_bytes_;
  std::mutex committing_;  // Guards the following members.
  Blocks blocks_;
  Deferred deferred_;
  Batch rows_;  // These two are kept for their memory.
  Bytes block_;
  mutable std::mutex reading_;  // A change of `tails_` holds both mutexes.
  RowTails tails_;
};

}  // namespace naru::storage
