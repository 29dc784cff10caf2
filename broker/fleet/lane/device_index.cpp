// broker/fleet/lane/device_index.cpp
#include "broker/fleet/lane/device_index.hpp"

#include <algorithm>
#include <utility>

#include "broker/fleet/alert/watch_rows.hpp"
#include "broker/session/leader/lane_clients.hpp"
#include "broker/session/leader/lane_gateways.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t index_changes_min = 64;  // An index of any size outlasts this many changes.

bool is_listed_before(DeviceIndex::Key a, DeviceIndex::Key b) {
  return a.rank != b.rank ? a.rank > b.rank : a.id < b.id;
}

std::size_t hash_of_tag(const DeviceTag& tag) {
  return std::hash<Bytes>{}(name_in(tag.key, tag.value));
}

}  // namespace

DeviceIndex::Entry DeviceIndex::Sorted::store(Key key) {
  const auto offset = static_cast<std::uint32_t>(ids.size());
  ids.append(key.id);
  return {key.rank, offset, static_cast<std::uint32_t>(key.id.size())};
}

std::optional<DeviceIndex::Key> DeviceIndex::find_key(LaneState& lane, Group group,
                                                      const DepthOf& depth_of,
                                                      BytesView device) const {
  if (group == Group::queued) {
    const std::uint64_t depth = depth_of(device);
    if (depth == 0) return std::nullopt;
    return Key{depth, device};
  }
  if ((clients_.find_device(device) != nullptr) != (group == Group::connected)) return std::nullopt;
  if (group == Group::offline) {
    const std::optional<PresenceRow> row = presence_.describe(lane, device);
    if (!row || row->last_seen == 0) return std::nullopt;
    return Key{row->last_seen, device};
  }
  return Key{0, device};
}

// A device whose disconnect could not be stored counts as seen just now, whenever it is listed.
void DeviceIndex::note_if_moving(Key key, Sorted& sorted) const {
  if (key.rank >= context_.wall) sorted.changed.emplace(key.id);
}

std::unique_ptr<DeviceIndex::Sorted> DeviceIndex::build(LaneState& lane, Group group,
                                                        const DepthOf& depth_of) const {
  auto sorted = std::make_unique<Sorted>();
  const auto add = [&](BytesView device) {
    const std::optional<Key> key = find_key(lane, group, depth_of, device);
    if (!key) return;
    sorted->entries.push_back(sorted->store(*key));
    note_if_moving(*key, *sorted);
  };
  if (group == Group::connected) {
    for (const auto& client : clients_.present_in(lane.lane())) add(client->client_id);
    for (const auto& [id, attachment] : clients_.gateways().in_lane(lane.lane())) {
      if (clients_.find(id) == nullptr) add(id);
    }
  } else {
    for (const auto& [id, rows] : lane.devices().devices()) add(id);
  }
  if (group == Group::queued) {
    // A connected device with a clean session can lack a row.
    for (const auto& client : clients_.present_in(lane.lane())) {
      if (!lane.devices().devices().contains(client->client_id)) add(client->client_id);
    }
  }
  std::ranges::sort(sorted->entries, is_listed_before,
                    [&](const Entry& entry) { return sorted->key_of(entry); });
  const auto id_of = [&](const Entry& entry) { return sorted->key_of(entry).id; };
  NARU_INVARIANT(std::ranges::adjacent_find(sorted->entries, {}, id_of) == sorted->entries.end());
  sorted->entries.shrink_to_fit();
  sorted->ids.shrink_to_fit();
  sorted->insertions_left = sorted->entries.size() / 2 + index_changes_min;
  return sorted;
}

void DeviceIndex::insert_changed(LaneState& lane, Group group, const DepthOf& depth_of,
                                 Sorted& sorted) const {
  const auto key_of = [&](const Entry& entry) { return sorted.key_of(entry); };
  for (const Bytes& device : std::exchange(sorted.changed, {})) {
    const std::optional<Key> key = find_key(lane, group, depth_of, device);
    if (!key) continue;
    note_if_moving(*key, sorted);
    const auto next = std::ranges::lower_bound(sorted.entries, *key, is_listed_before, key_of);
    if (next != sorted.entries.end() && !is_listed_before(*key, key_of(*next))) continue;
    sorted.entries.insert(next, sorted.store(*key));
    NARU_INVARIANT(sorted.insertions_left != 0);
    --sorted.insertions_left;
  }
}

void DeviceIndex::scan(LaneState& lane, Group group, const DepthOf& depth_of,
                       const std::function<bool(Key)>& is_before,
                       const std::function<Step(Key)>& visit) {
  std::unique_ptr<Sorted>& sorted = groups_[lane.lane()][static_cast<std::size_t>(group)];
  if (sorted && sorted->changed.size() <= sorted->insertions_left) {
    insert_changed(lane, group, depth_of, *sorted);
  } else {
    sorted = build(lane, group, depth_of);
  }
  std::vector<Entry>& entries = sorted->entries;
  auto at = std::ranges::partition_point(
      entries, [&](const Entry& entry) { return is_before(sorted->key_of(entry)); });
  auto kept = at;
  for (; at != entries.end(); ++at) {
    const Key key = sorted->key_of(*at);
    const Step step = visit(key);
    if (step == Step::stop) break;
    const std::optional<Key> current =
        step == Step::used ? find_key(lane, group, depth_of, key.id) : key;
    if (current && current->rank == key.rank) {
      *kept++ = *at;
    } else if (current) {
      sorted->changed.emplace(key.id);  // Its new row may not be committed yet.
    }
  }
  entries.erase(kept, at);
}

std::span<const DeviceIndex::Tagged> DeviceIndex::tagged(const LaneState& lane,
                                                         const DeviceTag& tag, BytesView first) {
  std::optional<std::vector<Tagged>>& all = tagged_[lane.lane()];
  if (!all) {
    all.emplace();
    for (const auto& [device, row] : lane.devices().rows_of(DeviceRowKind::tags)) {
      const DeviceTags own = decode_tags(&row);
      for (const DeviceTag& each : own.tags) all->push_back({hash_of_tag(each), device});
    }
    std::ranges::sort(*all);
  }
  const std::size_t hash = hash_of_tag(tag);
  return {std::ranges::lower_bound(*all, Tagged{hash, Bytes{first}}),
          std::ranges::upper_bound(*all, hash, {}, &Tagged::tag_hash)};
}

std::span<const DeviceIndex::InboxEntry> DeviceIndex::inbox(const LaneState& lane) {
  std::optional<std::vector<InboxEntry>>& all = inbox_[lane.lane()];
  if (all) return *all;
  all.emplace();
  each_open_alerts(lane.devices(), {}, [&](const Bytes& device, std::vector<OpenAlert>& open) {
    for (const OpenAlert& each : open)
      all->push_back({each.acknowledged_at != 0, ~each.raised_at, device, each.name});
    return true;
  });
  std::ranges::sort(*all);
  return *all;
}

void DeviceIndex::note_row(LaneId lane, DeviceRowName name) {
  if (name.kind == DeviceRowKind::presence) note_change(lane, name.id, Group::offline);
  if (name.kind == DeviceRowKind::tags) tagged_[lane].reset();
  if (name.kind == DeviceRowKind::alerts || name.kind == DeviceRowKind::alert_state)
    inbox_[lane].reset();
}

void DeviceIndex::note_change(LaneId lane, BytesView device, Group group) {
  std::unique_ptr<Sorted>& sorted = groups_[lane][static_cast<std::size_t>(group)];
  if (!sorted || sorted->changed.contains(device)) return;
  sorted->changed.emplace(device);
  if (sorted->changed.size() > sorted->insertions_left) sorted.reset();
}

void DeviceIndex::note_change(LaneId lane, BytesView device) {
  for (const Group group : {Group::connected, Group::offline, Group::queued}) {
    note_change(lane, device, group);
  }
}

void DeviceIndex::clear(LaneId lane) {
  for (std::unique_ptr<Sorted>& sorted : groups_[lane]) sorted.reset();
  tagged_[lane].reset();
  inbox_[lane].reset();
}

}  // namespace naru::broker
