// broker/fleet/erasure/erasing_store.cpp
#include "broker/fleet/erasure/erasing_store.hpp"

#include "storage/tables/stream_packs.hpp"

namespace naru::broker {
namespace {

// Returns what a reader gets in place of the stored value, or nothing if it gets that value.
std::optional<Bytes> row_after_erasures(const LaneErasures& erasures, BytesView key,
                                        BytesView value) {
  const auto place = storage::StreamRecordKey::parse(key);
  if (!place) return std::nullopt;
  std::optional<Bytes> row = erasures.blank(place->stream, place->offset, value);
  if (is_blank_record(row ? BytesView{*row} : value)) return Bytes{};
  return row;
}

class HidingIterator final : public storage::KvIterator {
 public:
  HidingIterator(std::unique_ptr<storage::KvIterator> rows,
                 std::shared_ptr<const LaneErasures> erasures)
      : rows_(std::move(rows)), erasures_(std::move(erasures)) {}

  bool valid() const override { return rows_->valid(); }
  BytesView key() const override { return rows_->key(); }
  BytesView value() const override {
    if (!replacement_) replacement_ = row_after_erasures(*erasures_, key(), rows_->value());
    return replacement_ ? BytesView{*replacement_} : rows_->value();
  }
  void next() override {
    replacement_.reset();
    rows_->next();
  }
  Result<void> status() const override { return rows_->status(); }

 private:
  const std::unique_ptr<storage::KvIterator> rows_;
  const std::shared_ptr<const LaneErasures> erasures_;
  mutable std::optional<Bytes> replacement_;  // Of the current row.
};

}  // namespace

std::shared_ptr<const LaneErasures> ErasingStore::erasures_at(storage::Family family,
                                                              BytesView key) const {
  return family == storage::Family::stream ? index_.of_lane(ByteReader{key}.u16()) : nullptr;
}

Result<std::optional<Bytes>> ErasingStore::get(storage::Family family, BytesView key,
                                               storage::Reach reach) const {
  const auto erasures = erasures_at(family, key);
  auto found = inner_.get(family, key, reach);
  if (!erasures || !found) return found;
  if (std::optional<Bytes>& row = *found; row) {
    if (auto replacement = row_after_erasures(*erasures, key, *row)) row = std::move(replacement);
  }
  return found;
}

std::unique_ptr<storage::KvIterator> ErasingStore::scan(storage::Family family, BytesView from,
                                                        BytesView to) const {
  auto erasures = erasures_at(family, from);
  auto rows = inner_.scan(family, from, to);
  if (!erasures) return rows;
  return std::make_unique<HidingIterator>(std::move(rows), std::move(erasures));
}

}  // namespace naru::broker
