// broker/replication/log/payload_writes.cpp
#include "broker/replication/log/payload_writes.hpp"

#include <algorithm>
#include <map>

namespace naru::broker {

void EntryBytes::add(const cluster::raft::Entry& entry) {
  total_ += entry.bytes();
  for (const PayloadRef& payload : payloads_of(entry)) {
    if (payloads_.insert(payload->name).second) total_ += payload->bytes.size();
  }
}

bool EntryBytes::covers(const cluster::raft::Entry& entry) const {
  return entry.attachment &&
         std::ranges::all_of(payloads_of(entry), [this](const PayloadRef& each) {
           return payloads_.contains(each->name);
         });
}

std::size_t PayloadRows::write(const LogBlock& block, storage::Batch& rows) {
  std::size_t bytes = 0;
  for (const GroupSave& save : block.saves) {
    for (const cluster::raft::Entry& entry : save.raft.entries) {
      for (const PayloadRef& payload : payloads_of(entry)) {
        if (!stored_.insert(payload->name).second) continue;
        rows.put(storage::Family::log, payload_key(payload->name), payload->bytes);
        bytes += payload->bytes.size();
      }
    }
  }
  return bytes;
}

void PayloadRows::erase_others(const std::set<Bytes>& needed, storage::Batch& rows) {
  std::erase_if(stored_, [&](const Bytes& name) {
    if (!needed.contains(name)) rows.erase(storage::Family::log, payload_key(name));
    return !needed.contains(name);
  });
}

std::vector<std::size_t> group_by_message(std::vector<storage::CommitUnit>& units,
                                          const std::vector<std::size_t>& counts) {
  std::map<const Bytes*, std::size_t> uses;
  for (const storage::CommitUnit& unit : units) {
    if (unit.message) ++uses[unit.message.get()];
  }
  std::vector<std::pair<std::size_t, std::size_t>> lanes;  // The units that each has left.
  lanes.reserve(counts.size());
  for (std::size_t begin = 0; const std::size_t count : counts)
    begin = lanes.emplace_back(begin, begin + count).second;
  std::vector<std::size_t> order;
  const auto take_while = [&](const auto& takes) {
    for (auto& [next, end] : lanes) {
      while (next != end && takes(units[next].message.get())) order.push_back(next++);
    }
    std::erase_if(lanes, [](const auto& lane) { return lane.first == lane.second; });
  };
  while (true) {
    take_while([&](const Bytes* message) { return uses[message] < 2; });
    if (lanes.empty()) break;
    take_while([shared = units[lanes.front().first].message.get()](const Bytes* message) {
      return message == shared;
    });
  }
  std::vector<storage::CommitUnit> grouped;
  grouped.reserve(units.size());
  for (const std::size_t each : order) grouped.push_back(std::move(units[each]));
  units = std::move(grouped);
  return order;
}

}  // namespace naru::broker
