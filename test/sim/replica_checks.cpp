// test/sim/replica_checks.cpp
//
// At rest, the replicas of a lane must be equal to each other and to the leader's working copy.
#include <algorithm>
#include <map>

#include "storage/kv/mem_kv.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"
#include "test/sim/cluster_simulation.hpp"

namespace naru::test {
namespace {

// Like LaneState::digest(), without the times, which are in each node's own store time.
Bytes timeless_digest(const broker::LaneState& lane) {
  std::map<Bytes, Bytes> parts;
  for (const auto& [id, client] : lane.clients()) {
    Bytes& out = parts["client " + id];
    Encoder{out}(client.row.number, client.row.epoch, client.row.connected,
                 client.row.will.has_value());
    if (!client.session) continue;
    client.session->queue.encode_durable(out);
    for (const broker::FilterView row : client.session->filters) {
      Encoder{parts["filter " + id + ' ' + Bytes{row.filter}]}(row.options, row.subscription_id);
    }
  }
  for (const auto& [id, outbox] : lane.outboxes())
    Encoder{parts["outbox " + std::to_string(id)]}(outbox.row);
  lane.ledger().each([&](const storage::CommandRow& row) {
    Encoder{parts["command " + row.device + ' ' + row.id]}(row.steps, row.result);
  });
  for (const auto& [name, stream] : lane.streams()) {
    if (stream.end() > 1) Encoder{parts["stream " + name]}(stream.first(), stream.end());
  }
  broker::DeviceTable devices = lane.devices().copy_rows();
  devices.apply_deferred();
  for (const auto& [id, device] : devices.devices()) {
    if (!device.state.empty()) parts["state " + id] = device.state;
  }
  Bytes digest;
  for (const auto& [name, bytes] : parts) Encoder{digest}(name, bytes);
  return digest;
}

}  // namespace

void ClusterSimulation::check_replicas() {
  const cluster::Directory& directory = members_.front()->file.directory;
  for (broker::LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    SimNode* const leader = broker().home(lane);
    if (leader == nullptr) return fail("lane " + std::to_string(lane) + " has no leader");
    const Bytes served = timeless_digest(leader->home_of(lane).lane(lane));
    for (const auto& member : members_) {
      const broker::LaneState* const replica = member->node->replication()->core().replica_of(lane);
      const bool is_planned =
          std::ranges::count(directory.groups[lane].replicas, member->options.member) != 0 &&
          !member->options.replication.is_witness;
      const std::string name =
          "lane " + std::to_string(lane) + " on node " + std::to_string(member->options.member);
      if (is_planned != (replica != nullptr))
        return fail(name + (is_planned ? " is missing" : " was not erased"));
      if (replica != nullptr && timeless_digest(*replica) != served)
        return fail(name + " differs from its leader");
    }
  }
}

// Any replica must have the whole stream.
void ClusterSimulation::check_replicated_stream(const Timeline& timeline) {
  storage::Batch rows;
  for (broker::LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    std::vector<const Member*> holders;
    for (const auto& member : members_) {
      if (member->node->replication()->core().replica_of(lane) != nullptr)
        holders.push_back(member.get());
    }
    const Bytes prefix = storage::lane_prefix(lane);
    const storage::KvStore& disk = holders[rng_.below(holders.size())]->disk;
    auto row = storage::scan_unpacked(disk, storage::Family::stream, prefix,
                                      storage::end_of_prefix(prefix));
    for (; row->valid(); row->next()) rows.put(storage::Family::stream, row->key(), row->value());
  }
  storage::MemKv merged;
  NARU_CHECK(merged.commit(rows, storage::Durability::synced).has_value());
  check_stream({&merged}, timeline);
}

}  // namespace naru::test
