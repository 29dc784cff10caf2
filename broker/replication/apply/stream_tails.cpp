// broker/replication/apply/stream_tails.cpp
#include "broker/replication/apply/stream_tails.hpp"

#include "broker/replication/host/timed_blocks.hpp"
#include "storage/tables/record_views.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::broker {

namespace {

using TailRows = std::vector<std::pair<Bytes, Bytes>>;

// Returns the rows that the records from the key `from` up to `to` will have.
TailRows rows_of_tail(const StreamTails& tails, storage::Family family, BytesView from,
                      BytesView to) {
  TailRows rows;
  const auto first = storage::StreamRecordKey::parse(from);
  if (family != storage::Family::stream || !first || first->lane >= cluster::lane_count)
    return rows;
  for (const StreamTails::Entry& entry : tails.of_lane(first->lane)) {
    TimedBlocks{*entry.data}.each([&, &start = *first](BytesView bytes) {
      const auto record = storage::RecordView::parse(bytes);
      const auto append = record ? storage::StreamAppendedView::of(*record) : std::nullopt;
      if (!append || append->stream != start.stream || append->offset < start.offset) return true;
      Bytes key = storage::stream_key(start.lane, start.stream, append->offset);
      if (to.empty() || key < to)
        rows.emplace_back(std::move(key), Bytes{char{1}}).second += append->row;
      return true;
    });
  }
  return rows;
}

class StoreThenTail final : public storage::KvIterator {
 public:
  // `stored` is null if the tail has the whole range.
  StoreThenTail(std::unique_ptr<storage::KvIterator> stored, TailRows tail)
      : stored_(std::move(stored)), tail_(std::move(tail)) {}

  bool valid() const override { return is_in_store() || (at_ < tail_.size() && status()); }
  BytesView key() const override { return is_in_store() ? stored_->key() : tail_[at_].first; }
  BytesView value() const override { return is_in_store() ? stored_->value() : tail_[at_].second; }
  Result<void> status() const override { return stored_ ? stored_->status() : Result<void>{}; }
  void next() override {
    if (is_in_store()) return stored_->next();
    ++at_;
  }

 private:
  bool is_in_store() const { return stored_ && stored_->valid(); }

  const std::unique_ptr<storage::KvIterator> stored_;
  const TailRows tail_;
  std::size_t at_ = 0;
};

}  // namespace

void StreamTails::add(cluster::LaneId lane, Entry entry) {
  const std::lock_guard lock{mutex_};
  lanes_[lane].push_back(std::move(entry));
}

void StreamTails::drop_through(cluster::LaneId lane, std::uint64_t position) {
  const std::lock_guard lock{mutex_};
  std::erase_if(lanes_[lane], [position](const Entry& each) { return each.last <= position; });
}

std::vector<StreamTails::Entry> StreamTails::of_lane(cluster::LaneId lane) const {
  const std::lock_guard lock{mutex_};
  return lanes_[lane];
}

// The tail is read first. A record that has left it by then is in the store.
std::unique_ptr<storage::KvIterator> ReplicaReader::scan(storage::Family family, BytesView from,
                                                         BytesView to) const {
  TailRows tail = rows_of_tail(tails_, family, from, to);
  if (tail.empty()) return storage::scan_unpacked(store_, family, from, to);
  auto stored = tail.front().first == from
                    ? nullptr
                    : storage::scan_unpacked(store_, family, from, tail.front().first);
  return std::make_unique<StoreThenTail>(std::move(stored), std::move(tail));
}

Result<std::optional<Bytes>> ReplicaReader::get(storage::Family family, BytesView key,
                                                storage::Reach reach) const {
  if (family != storage::Family::stream || !storage::StreamRecordKey::parse(key))
    return store_.get(family, key, reach);
  TailRows tail = rows_of_tail(tails_, family, key, Bytes{key} + '\0');
  if (tail.empty()) return storage::get_unpacked(store_, key);
  return std::optional{std::move(tail.front().second)};
}

Result<void> ReplicaReader::commit(const storage::Batch& /*batch*/,
                                   storage::Durability /*durability*/) {
  return Error{Errc::refused, "a replica's reader cannot write"};
}

}  // namespace naru::broker
