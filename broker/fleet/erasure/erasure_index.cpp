// broker/fleet/erasure/erasure_index.cpp
#include "broker/fleet/erasure/erasure_index.hpp"

#include <map>

#include "storage/base/invariant.hpp"
#include "storage/tables/meta.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::broker {
namespace {

using storage::Batch, storage::Family;

bool erases_whole_lane(const Batch::Change& change) {
  return change.op == Batch::Op::erase_range && change.key.size() == sizeof(cluster::LaneId);
}

std::optional<Bytes> blank_records(const LaneErasures& erasures, BytesView key, BytesView value) {
  const auto place = storage::StreamRecordKey::parse(key);
  if (!place) return std::nullopt;
  return storage::rewrite_records(
      place->offset, value,
      [&erasures, stream = place->stream](std::uint64_t offset, BytesView row) {
        return erasures.blank(stream, offset, row);
      });
}

}  // namespace

Result<void> ErasureIndex::load(const storage::KvStore& store) {
  const auto note = store.get(Family::meta, storage::scrub_key);
  if (!note) return note.error();
  bool is_pending = note->has_value();  // A store that was restored has only the erasures.
  for (cluster::LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    Batch found;
    const auto rows = store.scan(Family::stream, storage::erasure_key(lane, 0),
                                 storage::erasure_key(lane, UINT64_MAX));
    for (storage::StreamsErased erasure; rows->valid(); rows->next()) {
      if (!storage::decode_row(rows->value(), erasure))
        return Error{Errc::corrupt,
                     "an erasure of lane " + std::to_string(lane) + " is unreadable"};
      is_pending = is_pending || erasure.id != 0;
      found.put(Family::stream, rows->key(), rows->value());
    }
    if (auto status = rows->status(); !status) return status;
    follow(found, 1);
  }
  serial_ = is_pending ? 1 : 0;
  return {};
}

// A node that gives up a lane may have missed its newest erasures.
bool ErasureIndex::calls_for_scrub(const Batch::Change& change) const {
  if (change.family != Family::stream) return false;
  if (erases_whole_lane(change)) return is_used_;
  return storage::parse_erasure_key(change.key).has_value();
}

Batch ErasureIndex::finished_rows(std::uint64_t scrubbed) const {
  Batch rows;
  for (cluster::LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    const auto erasures = of_lane(lane);
    if (!erasures) continue;
    for (const auto& [erasure, serial] : erasures->entries()) {
      if (serial <= scrubbed) rows.erase(Family::stream, storage::erasure_key(lane, erasure->id));
    }
  }
  if (scrubbed == serial_) rows.erase(Family::meta, storage::scrub_key);
  return rows;
}

Result<void> ErasureIndex::commit(storage::KvStore& store, const Batch& batch,
                                  storage::Durability durability) {
  bool needs_scrub = false;
  batch.each(
      [&](const Batch::Change& each) { needs_scrub = needs_scrub || calls_for_scrub(each); });
  const std::uint64_t scrubbed = scrubbed_;
  NARU_INVARIANT(deleted_ <= scrubbed && scrubbed <= serial_);
  if (!needs_scrub && scrubbed == deleted_) return store.commit(batch, durability);

  // The deletions go first, because a refill can bring the same erasure and its records again.
  Batch whole = scrubbed == deleted_ ? Batch{} : finished_rows(scrubbed);
  whole.append(batch);
  if (needs_scrub) whole.put(Family::meta, storage::scrub_key, "");
  if (auto committed = store.commit(whole, storage::Durability::synced); !committed)
    return committed;
  deleted_ = scrubbed;
  follow(whole, serial_ + 1);
  if (needs_scrub) ++serial_;
  return {};
}

void ErasureIndex::follow(const Batch& batch, std::uint64_t serial) {
  std::map<cluster::LaneId, LaneErasures> changed;
  batch.each([&](const Batch::Change& change) {
    const cluster::LaneId lane = ByteReader{change.key}.u16();
    if (!calls_for_scrub(change) || lane >= cluster::lane_count) return;
    const auto [entry, is_first] = changed.try_emplace(lane);
    LaneErasures& erasures = entry->second;
    if (const auto known = is_first ? of_lane(lane) : nullptr) erasures = *known;
    const auto key = storage::parse_erasure_key(change.key);
    if (!key) {
      erasures = {};
    } else if (storage::StreamsErased row; key->id != 0 && storage::decode_row(change.value, row)) {
      erasures.put({std::make_shared<const storage::StreamsErased>(std::move(row)), serial});
    } else {
      erasures.remove(key->id);
    }
    is_used_ = true;
  });
  const std::lock_guard lock{mutex_};
  for (auto& [lane, erasures] : changed)
    lanes_[lane] = std::make_shared<const LaneErasures>(std::move(erasures));
}

std::shared_ptr<const LaneErasures> ErasureIndex::of_lane(cluster::LaneId lane) const {
  if (!is_used_ || lane >= cluster::lane_count) return nullptr;
  const std::lock_guard lock{mutex_};
  return lanes_[lane];
}

std::uint64_t ErasureIndex::pending() const {
  const std::uint64_t serial = serial_;
  return serial > scrubbed_ ? serial : 0;
}

Result<void> ErasureIndex::finish(const storage::KvStore& store, std::uint64_t serial,
                                  const std::atomic<bool>& is_cancelled) {
  for (cluster::LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    const auto all = of_lane(lane);
    if (!all) continue;
    LaneErasures ending;
    for (const LaneErasures::Entry& each : all->entries()) {
      if (each.serial <= serial) ending.put(each);
    }
    if (ending.entries().empty()) continue;
    const auto rows =
        store.scan(Family::stream, storage::lane_prefix(lane), storage::erasure_key(lane, 0));
    for (; rows->valid(); rows->next()) {
      if (is_cancelled || blank_records(ending, rows->key(), rows->value()))
        return Error{Errc::busy, "lane " + std::to_string(lane) + " still has an erased record"};
    }
    if (auto status = rows->status(); !status) return status;
  }
  if (serial > scrubbed_) scrubbed_ = serial;
  return {};
}

std::optional<Bytes> ErasureIndex::replacement(BytesView key, BytesView value) const {
  if (pending() == 0) return std::nullopt;
  const auto erasures = of_lane(ByteReader{key}.u16());
  if (!erasures || erasures->entries().empty()) return std::nullopt;
  return blank_records(*erasures, key, value);
}

}  // namespace naru::broker
