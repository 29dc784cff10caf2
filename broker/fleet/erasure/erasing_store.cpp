// broker/fleet/erasure/erasing_store.cpp
#include "broker/fleet/erasure/erasing_store.hpp"

#include "storage/tables/stream_packs.hpp"

namespace naru::broker {
namespace {

bool is_hidden_row(const LaneErasures& erasures, BytesView key, BytesView value) {
  const auto place = storage::StreamRecordKey::parse(key);
  return place && (is_blank_record(value) || erasures.blank(place->stream, place->offset, value));
}

class HidingIterator final : public storage::KvIterator {
 public:
  HidingIterator(std::unique_ptr<storage::KvIterator> rows,
                 std::shared_ptr<const LaneErasures> erasures)
      : rows_(std::move(rows)), erasures_(std::move(erasures)) {}

  bool valid() const override { return rows_->valid(); }
  BytesView key() const override { return rows_->key(); }
  BytesView value() const override {
    return is_hidden_row(*erasures_, key(), rows_->value()) ? BytesView{} : rows_->value();
  }
  void next() override { rows_->next(); }
  Result<void> status() const override { return rows_->status(); }

 private:
  const std::unique_ptr<storage::KvIterator> rows_;
  const std::shared_ptr<const LaneErasures> erasures_;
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
  if (std::optional<Bytes>& row = *found; row && is_hidden_row(*erasures, key, *row)) row->clear();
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
