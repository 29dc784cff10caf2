// tools/naru/store/repair_safeguards.cpp
#include "tools/naru/store/repair_safeguards.hpp"

#include <algorithm>

#include "broker/app/store/backup.hpp"
#include "broker/session/leader/record_set.hpp"
#include "broker/start/restored_store.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/tables/lane_reader.hpp"
#include "storage/tables/lane_rows.hpp"
#include "storage/tables/meta.hpp"
#include "storage/tables/packing_store.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"
#include "tools/naru/store/lost_commands.hpp"

namespace naru::tools {
namespace {

Bytes record_set_prefix() {
  return storage::consumer_key(cluster::lane_of(broker::RecordSet::key),
                               storage::record_rows_stream, {});
}

bool touches_record_set(const ReadableRows::Gap& gap) {
  return touches_prefix(gap, storage::Family::stream, record_set_prefix());
}

// The start of a broker would otherwise replace the node's copy with the incomplete record set.
Result<void> restore_definitions(storage::KvStore& store) {
  const auto copy = storage::read_definitions(store);
  if (!copy) return copy.error();
  storage::Definitions lost = copy->definitions;
  std::uint64_t newest = 0, count = 0;
  const Bytes prefix = record_set_prefix(), end = storage::end_of_prefix(prefix);
  const auto rows = store.scan(storage::Family::stream, prefix, end);
  for (; rows->valid(); rows->next()) {
    const auto row = storage::parse_record_row(storage::record_rows_stream,
                                               rows->key().substr(prefix.size()), rows->value());
    if (!row) continue;
    newest = std::max(newest, row->version);
    if (!row->name.empty()) ++count;
    lost.erase(Bytes{row->name});
  }
  if (auto status = rows->status(); !status) return status;
  storage::CommitUnit unit;
  const cluster::LaneId lane = cluster::lane_of(broker::RecordSet::key);
  for (const auto& [name, json] : lost) {
    storage::write_record({{.lane = lane}, storage::record_row_body({name, ++newest, json})}, unit);
    ++count;
  }
  if (newest != 0)
    storage::write_record({{.lane = lane}, storage::record_totals_body(newest, count)}, unit);
  return store.commit(unit.rows, storage::Durability::synced);
}

// Returns true if the store can hold commands.
Result<bool> complete_rows(const std::string& directory, Gaps gaps) {
  const auto store = open_for_repair(directory);
  if (!store) return store.error();
  const auto time = storage::read_time(**store);
  if (!time) return time.error();
  if (time->wall == 0)
    return Error{Errc::corrupt,
                 "the store has lost its time, so nothing in it would expire when it should; "
                 "restore a backup"};
  if (std::ranges::any_of(gaps, touches_record_set)) {
    if (const auto restored = restore_definitions(**store); !restored) return restored.error();
  }
  const auto withdrawn = withdraw_incomplete_commands(**store, gaps, SystemClock{}.wall());
  if (!withdrawn) return withdrawn.error();
  const auto node = storage::next_incarnation(**store, 0);
  if (!node) return node.error();
  return node->format_version() >= stored_since::command_holds;
}

}  // namespace

Result<std::unique_ptr<storage::RocksKv>> open_for_repair(const std::string& directory) {
  storage::RocksOptions options;
  options.directory = directory;
  return storage::RocksKv::open(options);
}

bool touches_prefix(const ReadableRows::Gap& gap, storage::Family family, BytesView prefix) {
  return gap.damage.family == family && gap.from < storage::end_of_prefix(prefix) &&
         (gap.to.empty() || gap.to > prefix);
}

bool is_in_blobs(const ReadableRows::Gap& gap) {
  return gap.damage.family == storage::Family::stream &&
         storage::ReadError::kind_of(gap.damage.text) == storage::ReadError::Kind::damaged_blob;
}

// An older version of any other row could bring back a cancelled command or a revoked credential.
bool is_safe_if_outdated(storage::Family family, BytesView key, BytesView value) {
  if (family == storage::Family::meta) return key == storage::time_key;
  if (family == storage::Family::log) return key.starts_with(storage::tail_block_tag);
  if (family != storage::Family::stream) return false;
  if (storage::StreamRecordKey::parse(key)) return true;
  const std::optional<storage::Body> body = storage::body_of_row(family, key, value);
  if (!body) return false;
  const auto* const position = std::get_if<storage::ConsumerPut>(&*body);
  return position != nullptr ? !position->stream.starts_with('$')
                             : std::holds_alternative<storage::StreamsErased>(*body);
}

std::vector<std::string> describe_side_effects(Gaps gaps) {
  std::vector<std::string> effects;
  if (std::ranges::any_of(gaps, touches_record_set))
    effects.emplace_back(
        "API tokens, campaigns, device certificates and their revocations may be lost; check them "
        "before clients connect. Definitions are restored from the node's copy");
  const auto is_in_stream_table = [](const ReadableRows::Gap& gap) {
    return gap.damage.family == storage::Family::stream && !is_in_blobs(gap);
  };
  if (std::ranges::any_of(gaps, is_in_stream_table))
    effects.emplace_back(
        "consumers and sinks may lose their positions, and erased records may return; repeat each "
        "erasure that was logged after the last store_scrubbed");
  if (!std::ranges::all_of(gaps, is_in_blobs))
    effects.emplace_back(
        "open commands that may lose their guards or senders are cancelled. The others are held "
        "(from format version 3); decide on them with naru held");
  return effects;
}

Result<void> apply_safeguards(const std::string& directory, Gaps gaps) {
  const Result<bool> can_hold = complete_rows(directory, gaps);
  if (!can_hold) return can_hold.error();
  if (!*can_hold || std::ranges::all_of(gaps, is_in_blobs)) return {};
  const auto store = broker::open_restored_store(directory);
  if (!store) return store.error();
  const auto held = broker::RestoredStore{**store}.hold_open_commands(SystemClock{}.wall());
  if (!held) return held.error();
  return {};
}

}  // namespace naru::tools
