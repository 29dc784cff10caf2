// storage/tables/stream_packs.cpp
#include "storage/tables/stream_packs.hpp"

#include <vector>
#include "storage/tables/compression.hpp"
#include "storage/tables/schema.hpp"

namespace naru::storage {

namespace {

Bytes encode_pack(std::uint64_t count, BytesView plain) {
  Bytes pack{static_cast<char>(Packing::zstd)};
  ByteWriter{pack}.leb(count);
  append_zstd(plain, pack);
  return pack;
}

// The records point into `plain`. A malformed pack has none.
void decode_pack(std::uint64_t last, BytesView value, Bytes& plain,
                 std::vector<BytesView>& records) {
  ByteReader pack{value.substr(1)};
  const std::uint64_t count = pack.leb();
  plain = unpack_bytes(packing_of_row(value), pack.rest()).value_or(Bytes{});
  ByteReader in{plain};
  while (!in.empty()) records.push_back(in.block());
  if (!in.ok() || records.size() != count || count > last) records.clear();
}

class UnpackingIterator final : public KvIterator {
 public:
  UnpackingIterator(std::unique_ptr<KvIterator> rows, BytesView from, BytesView to)
      : rows_(std::move(rows)), to_(to) {
    unpack();
    while (valid() && key() < from) next();
  }

  bool valid() const override { return rows_->valid() && (to_.empty() || key() < to_); }
  BytesView key() const override { return records_.empty() ? rows_->key() : key_; }
  BytesView value() const override { return records_.empty() ? rows_->value() : records_[at_]; }
  Result<void> status() const override { return rows_->status(); }
  void next() override {
    if (++at_ < records_.size()) return set_key();
    rows_->next();
    unpack();
  }

 private:
  void unpack() {
    records_.clear();
    at_ = 0;
    if (!rows_->valid() || packing_of_row(rows_->value()) == Packing::none) return;
    const std::optional<StreamRecordKey> last = StreamRecordKey::parse(rows_->key());
    if (!last) return;
    decode_pack(last->offset, rows_->value(), plain_, records_);
    first_ = last->offset + 1 - records_.size();
    key_ = rows_->key();
    set_key();
  }

  void set_key() {
    key_.resize(key_.size() - sizeof first_);
    ByteWriter{key_}.u64(first_ + at_);
  }

  const std::unique_ptr<KvIterator> rows_;
  const Bytes to_;
  Bytes plain_, key_;
  std::vector<BytesView> records_;  // In plain_. Empty unless the current row is a pack.
  std::size_t at_ = 0;
  std::uint64_t first_ = 0;  // The offset of records_[0].
};

class StateChangesIterator final : public KvIterator {
 public:
  explicit StateChangesIterator(std::unique_ptr<KvIterator> rows) : rows_(std::move(rows)) {
    unpack();
  }

  bool valid() const override { return rows_->valid(); }
  BytesView key() const override { return rows_->key(); }
  BytesView value() const override { return plain_ ? *plain_ : rows_->value(); }
  Result<void> status() const override { return rows_->status(); }
  void next() override {
    rows_->next();
    unpack();
  }

 private:
  void unpack() {
    const bool is_packed =
        valid() && is_state_changes_key(Family::session, key()) && rows_->value().starts_with('\0');
    plain_ = is_packed ? decompress_zstd(rows_->value().substr(1)) : std::nullopt;
  }

  const std::unique_ptr<KvIterator> rows_;
  std::optional<Bytes> plain_;
};

}  // namespace

bool is_state_changes_key(Family family, BytesView key) {
  return family == Family::session && key.size() == 3 + sizeof(std::uint64_t) && key[2] == 'x';
}

Bytes pack_state_changes(BytesView changes) {
  constexpr std::size_t bytes_min = 256;  // Fewer do not shrink enough to pay for the time.
  if (changes.size() < bytes_min || changes.size() > compressible_bytes_max) return Bytes{changes};
  Bytes row(1, '\0');
  append_zstd(changes, row);
  return row;
}

std::optional<StreamRecordKey> StreamRecordKey::parse(BytesView key) {
  ByteReader in{key};
  StreamRecordKey parsed{in.u16(), in.bytes(in.u8())};
  if (in.u8() != 'r') return std::nullopt;
  parsed.offset = in.u64();
  return in.done() ? std::optional{parsed} : std::nullopt;
}

void StreamPacker::add(std::uint64_t offset, BytesView fields) {
  if (offset != last_.offset + 1 || plain_.size() + fields.size() > bytes_max_) flush();
  plain_.reserve(bytes_max_ + bytes_max_ / 8);
  ByteWriter writer{plain_};
  writer.leb(1 + fields.size());
  writer.u8(static_cast<std::uint8_t>(Packing::none));
  writer.bytes(fields);
  last_.offset = offset;
  ++count_;
}

void StreamPacker::flush() {
  if (count_ == 0) return;
  const Bytes key = stream_key(last_.lane, last_.stream, last_.offset);
  if (count_ == 1) {
    rows_.put(Family::stream, key, ByteReader{plain_}.block());
  } else {
    rows_.put(Family::stream, key, encode_pack(count_, plain_));
  }
  plain_.clear();
  count_ = 0;
}

std::unique_ptr<KvIterator> scan_unpacked(const KvStore& store, Family family, BytesView from,
                                          BytesView to) {
  if (family == Family::session)
    return std::make_unique<StateChangesIterator>(store.scan(family, from, to));
  if (family != Family::stream) return store.scan(family, from, to);
  // A pack whose key is beyond the range can begin inside it.
  const std::optional<StreamRecordKey> end = StreamRecordKey::parse(to);
  const Bytes bound = end ? stream_key(end->lane, end->stream, ~std::uint64_t{0}) : Bytes{to};
  return std::make_unique<UnpackingIterator>(store.scan(family, from, bound), from, to);
}

Result<std::optional<Bytes>> get_unpacked(const KvStore& store, BytesView key) {
  const auto rows = scan_unpacked(store, Family::stream, key,
                                  end_of_prefix(key.substr(0, key.size() - sizeof(std::uint64_t))));
  if (const auto status = rows->status(); !status) return status.error();
  if (!rows->valid() || rows->key() != key) return std::optional<Bytes>{};
  return std::optional<Bytes>{rows->value()};
}

std::optional<Bytes> rewrite_records(std::uint64_t last, BytesView value,
                                     const RecordRewrite& rewrite) {
  if (packing_of_row(value) == Packing::none) return rewrite(last, value);
  Bytes plain, rewritten;
  std::vector<BytesView> records;
  decode_pack(last, value, plain, records);
  bool is_changed = false;
  for (std::uint64_t offset = last - records.size(); const BytesView record : records) {
    const std::optional<Bytes> row = rewrite(++offset, record);
    is_changed = is_changed || row.has_value();
    ByteWriter{rewritten}.block(row ? BytesView{*row} : record);
  }
  if (!is_changed) return std::nullopt;
  return encode_pack(records.size(), rewritten);
}

}  // namespace naru::storage
