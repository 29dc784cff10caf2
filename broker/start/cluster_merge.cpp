// broker/start/cluster_merge.cpp
#include "broker/start/cluster_merge.hpp"

#include <algorithm>
#include <array>

#include "storage/base/check.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// A node's own rows that also hold for the new node. The first copy provides them, but
// the history of the clock must fit the store time.
constexpr std::array restored_meta_keys{storage::rule_switches_key, storage::paused_sinks_key,
                                        storage::bridges_key, storage::bridge_filters_key,
                                        storage::clock_key};

}  // namespace

ClusterMerge::ClusterMerge(storage::KvStore& store, std::vector<MemberCopy> copies)
    : store_(store), copies_(std::move(copies)) {
  std::size_t lanes = 0;
  for (const MemberCopy& each : copies_) lanes += each.lanes.size();
  NARU_CHECK(lanes == cluster::lane_count);
  const auto leading = std::ranges::max_element(copies_, {}, [](const MemberCopy& each) {
    return std::pair{!each.lanes.empty(), each.store_time};
  });
  leading_ = static_cast<std::size_t>(leading - copies_.begin());
}

Result<void> ClusterMerge::take_meta(std::size_t index, const storage::KvStore& rows) {
  for (const BytesView key : restored_meta_keys) {
    const auto row = rows.get(storage::Family::meta, key);
    if (!row) return row.error();
    const std::size_t provider = key == storage::clock_key ? leading_ : 0;
    if (const Bytes value = row->value_or(""); !value.empty() && index == provider)
      store_.put_meta(key, value);
  }
  if (index != 0) return {};
  const auto copy = storage::read_definitions(rows);
  if (!copy) return copy.error();
  if (!copy->is_stored) return {};
  storage::DefinitionsRow single{true, {}};  // Valid in every format, so in that of the backup too.
  for (const auto& [key, json] : copy->definitions) single.entries.push_back({key, json});
  store_.put_meta(storage::definitions_key, storage::encode_row(single));
  return {};
}

Result<void> ClusterMerge::take(std::size_t index, const storage::KvStore& rows) {
  if (auto taken = take_meta(index, rows); !taken) return taken;
  // The copies are moments apart, and count as simultaneous.
  RestoredStore::Source source{rows, {}, {copies_[index].store_time, copies_[leading_].store_time}};
  for (const std::uint16_t lane : copies_[index].lanes) source.lanes.set(lane);
  return store_.take_lanes(source);
}

Result<void> ClusterMerge::finish(const storage::NodeRow& node) {
  const storage::TimeRow time{copies_[leading_].store_time, copies_[leading_].taken_at};
  store_.put_meta(storage::node_key, storage::encode_row(node));
  store_.put_meta(storage::time_key, storage::encode_row(time));
  return store_.commit();
}

}  // namespace naru::broker
