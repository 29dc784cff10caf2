// storage/tables/packing_store.cpp
#include "storage/tables/packing_store.hpp"

#include "storage/base/check.hpp"
#include "storage/tables/compression.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::storage {
namespace {

constexpr char plain_tail_block = 1, zstd_tail_block = 2;
constexpr std::size_t tail_block_overhead = 32;

Bytes tail_block_key(std::uint64_t number) {
  Bytes key{tail_block_tag};
  ByteWriter{key}.u64(number);
  return key;
}

Bytes encode_tail_block(BytesView block) {
  constexpr std::size_t compressed_bytes_min = 1'024;
  if (block.size() < compressed_bytes_min || block.size() > compressible_bytes_max)
    return Bytes{plain_tail_block}.append(block);
  Bytes row{zstd_tail_block};
  append_zstd(block, row);
  return row;
}

std::optional<Bytes> decode_tail_block(BytesView row) {
  if (row.starts_with(plain_tail_block)) return Bytes{row.substr(1)};
  return row.starts_with(zstd_tail_block) ? decompress_zstd(row.substr(1)) : std::nullopt;
}

class MergingIterator final : public KvIterator {
 public:
  MergingIterator(std::unique_ptr<KvIterator> stored, RowTails::Rows tail)
      : stored_(std::move(stored)), tail_(std::move(tail)) {}

  bool valid() const override { return stored_->valid() || (at_ < tail_.size() && status()); }
  BytesView key() const override { return is_in_tail() ? tail_[at_].first : stored_->key(); }
  BytesView value() const override { return is_in_tail() ? tail_[at_].second : stored_->value(); }
  Result<void> status() const override { return stored_->status(); }
  void next() override {
    if (!is_in_tail()) return stored_->next();
    if (stored_->valid() && stored_->key() == key()) stored_->next();  // It was just packed.
    ++at_;
  }

 private:
  bool is_in_tail() const {
    return at_ < tail_.size() && (!stored_->valid() || tail_[at_].first <= stored_->key());
  }

  const std::unique_ptr<KvIterator> stored_;
  const RowTails::Rows tail_;
  std::size_t at_ = 0;
};

}  // namespace

Result<void> PackingStore::load() {
  const auto rows = inner_.scan(Family::log, tail_block_key(0), tail_block_key(UINT64_MAX));
  for (; rows->valid(); rows->next()) {
    const std::optional<Bytes> block = decode_tail_block(rows->value());
    if (!block || !tails_.apply(*block))
      return Error{Errc::corrupt, "a block of recent stream records is unreadable"};
    const std::uint64_t number = ByteReader{rows->key().substr(1)}.u64();
    if (blocks_.bytes == 0) blocks_.first = number;
    blocks_.next = number + 1;
    blocks_.bytes += block->size() + tail_block_overhead;
  }
  return rows->status();
}

Result<void> PackingStore::drain() {
  const std::lock_guard lock{committing_};
  if (blocks_.first == blocks_.next && deferred_.bytes() == 0) return {};
  Batch rows = deferred_.rows;
  tails_.pack_from({}, SIZE_MAX, rows, block_);
  rows.erase_range(Family::log, tail_block_key(blocks_.first), tail_block_key(blocks_.next));
  if (auto stored = inner_.commit(rows, Durability::synced); !stored) return stored;
  blocks_ = {blocks_.next, blocks_.next};
  deferred_ = {};
  const std::lock_guard changing{reading_};
  tails_ = {};
  return {};
}

Result<void> PackingStore::sync_deferred() {
  const std::lock_guard lock{committing_};
  return deferred_.bytes() == 0 ? Result<void>{} : write({}, Durability::synced);
}

void PackingStore::add_packs(std::size_t bytes, Blocks& blocks) {
  if (!blocks.next_tail && blocks.bytes > tail_bytes_)
    blocks = {blocks.first, blocks.next, 0, blocks.next, Bytes{}};
  if (!blocks.next_tail) return tails_.pack_long(rows_, block_);
  blocks.next_tail = tails_.pack_from(*blocks.next_tail, bytes, rows_, block_);
  if (blocks.next_tail) return;
  rows_.erase_range(Family::log, tail_block_key(blocks.first), tail_block_key(blocks.round_start));
  blocks.first = blocks.round_start;
}

// Readers would miss a stream record that is in neither the tails nor the inner store.
bool PackingStore::can_defer(const Batch& batch) const {
  bool fits = tail_bytes_ != 0 && deferred_.bytes() + batch.size_bytes() <= deferred_bytes_max;
  batch.each([&fits](const Batch::Change& change) {
    if (change.op == Batch::Op::put && change.family == Family::stream &&
        StreamRecordKey::parse(change.key))
      fits = fits && belongs_in_tail(change.family, change.key, change.value);
  });
  return fits;
}

// Adds each change to `block_` or to `rows`.
void PackingStore::split(const Batch& batch, Batch& rows) {
  batch.each([&](const Batch::Change& change) {
    if (!tails_.take(change, block_)) rows.append(change);
  });
}

void PackingStore::apply_block() {
  const std::lock_guard changing{reading_};
  const bool is_applied = tails_.apply(block_);
  NARU_CHECK(is_applied);
}

Result<void> PackingStore::commit(const Batch& batch, Durability durability) {
  const std::lock_guard lock{committing_};
  if (durability != Durability::deferred) return write(batch, durability);
  if (!can_defer(batch)) return write(batch, Durability::synced);
  block_.clear();
  split(batch, deferred_.rows);
  deferred_.block += block_;
  apply_block();
  return {};
}

Result<void> PackingStore::write(const Batch& batch, Durability durability) {
  if (tail_bytes_ == 0) return inner_.commit(batch, durability);
  rows_.clear();
  rows_.append(deferred_.rows);
  block_.clear();
  Blocks blocks = blocks_;  // A failed commit changes nothing.
  add_packs(std::max(tail_bytes_ / 32, 4 * (deferred_.bytes() + batch.size_bytes())), blocks);
  split(batch, rows_);
  for (const Bytes* const block : {&deferred_.block, &block_}) {
    if (block->empty()) continue;
    rows_.put(Family::log, tail_block_key(blocks.next++), encode_tail_block(*block));
    blocks.bytes += block->size() + tail_block_overhead;
  }
  if (auto stored = inner_.commit(rows_, durability); !stored) return stored;
  blocks_ = std::move(blocks);
  deferred_ = {};
  apply_block();
  return {};
}

// The tails are read first. A row that has left them by then is in the store.
std::unique_ptr<KvIterator> PackingStore::scan(Family family, BytesView from, BytesView to) const {
  std::unique_lock lock{reading_};
  RowTails::Rows tail = tails_.between(family, from, to);
  lock.unlock();
  auto stored = scan_unpacked(inner_, family, from, to);
  if (tail.empty()) return stored;
  return std::make_unique<MergingIterator>(std::move(stored), std::move(tail));
}

Result<std::optional<Bytes>> PackingStore::get(Family family, BytesView key, Reach reach) const {
  if (family == Family::stream && StreamRecordKey::parse(key)) return get_unpacked(*this, key);
  return inner_.get(family, key, reach);
}

}  // namespace naru::storage
