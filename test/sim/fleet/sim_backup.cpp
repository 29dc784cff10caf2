// test/sim/fleet/sim_backup.cpp
#include "test/sim/fleet/sim_backup.hpp"

#include "cluster/lanes/replica_plan.hpp"

namespace naru::test {
namespace {

// Replaces all rows of `to` with those of `from`.
void replace_rows(const storage::KvStore& from, storage::KvStore& to) {
  storage::Batch batch;
  for (std::size_t number = 0; number < storage::family_count_with_log; ++number) {
    const auto family = static_cast<storage::Family>(number);
    for (const auto row = to.scan(family, {}, {}); row->valid(); row->next())
      batch.erase(family, row->key());
    for (const auto row = from.scan(family, {}, {}); row->valid(); row->next())
      batch.put(family, row->key(), row->value());
  }
  NARU_CHECK(to.commit(batch, storage::Durability::synced).has_value());
}

cluster::NodeAt place_of(const Server& server) {
  cluster::NodeAt place;
  place.node = SimNode::id_of(server.options.member);
  place.address.port = server.options.member;
  return place;
}

}  // namespace

std::unique_ptr<SimBackup> SimBackup::take(World& world, Rng& rng) {
  if (!std::ranges::all_of(world.servers(), &Server::is_running)) return nullptr;
  auto backup = std::make_unique<SimBackup>(world);
  for (const Server* const server : world.servers()) {
    backup->copies_.push_back(
        {server->options.member, server->api().store_now(), server->api().wall(), {}});
  }
  if (world.is_cluster() && !backup->assign_lanes(rng)) return nullptr;
  for (const Server* const server : world.servers())
    replace_rows(server->disk, *backup->stores_.emplace_back(std::make_unique<storage::MemKv>()));
  return backup;
}

// A real backup takes as many lanes as it can from its first member. Here each lane comes from any
// member that has written all of it, so that every restore merges several stores.
bool SimBackup::assign_lanes(Rng& rng) {
  std::vector<broker::ReplicationStatus> statuses;
  for (const Server* const server : world_.servers()) {
    if (!server->node()->shard(0).settings().cluster.can_publish()) return false;
    statuses.push_back(server->node()->replication()->core().status());
    term_ = std::max(term_, static_cast<std::uint32_t>(statuses.back().highest_term));
  }
  for (cluster::LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    cluster::raft::Index needed = 0;
    for (std::size_t index = 0; index < statuses.size(); ++index) {
      const broker::LaneStatus& status = statuses[index].groups[lane];
      if (status.leader == copies_[index].node) needed = std::max(needed, status.committed);
    }
    std::vector<std::size_t> sources;
    for (std::size_t index = 0; index < statuses.size(); ++index) {
      if (needed != 0 && statuses[index].groups[lane].applied >= needed) sources.push_back(index);
    }
    if (sources.empty()) return false;
    copies_[sources[rng.below(sources.size())]].lanes.push_back(lane);
  }
  return true;
}

void SimBackup::restore(Millis downtime, Rng& rng) {
  world_.trace("the backup of ", world_.time_text(taken_at_), " is restored");
  world_.count(world_.is_cluster() ? "restores of a cluster" : "restores of a node");
  Server& first = *world_.servers().front();
  for (Server* const server : world_.servers()) {
    server->stop(Server::Stop::crash, downtime);
    replace_rows(storage::MemKv{}, server->disk);
    server->machine.boot_rows.clear();
    ++server->machine.replaced_stores;
    server->is_kept_down = server != &first;
  }
  world_.events.restores.push_back({taken_at_, world_.wall()});
  first.options.is_restored = true;
  world_.is_cluster() ? restore_cluster(first, rng) : restore_node(first, rng);
}

void SimBackup::restore_node(Server& server, Rng& rng) {
  replace_rows(*stores_.front(), server.disk);
  server.options.holds_commands = rng.chance(0.3);  // The operator brings back a disk snapshot.
  if (server.options.holds_commands) return;
  world_.count("commands held by a restore",
               broker::hold_commands_of_node(server.disk, copies_.front().taken_at).value());
}

void SimBackup::restore_cluster(Server& founder, Rng& rng) {
  const FormatVersion format = founder.file.directory.format_version;
  broker::ClusterMerge merge{founder.disk, copies_};
  for (std::size_t index = 0; index < stores_.size(); ++index)
    NARU_CHECK(merge.take(index, *stores_[index]).has_value());
  const std::uint64_t node_id = 1 + rng.below(std::uint64_t{1} << 62);
  NARU_CHECK(merge.finish({node_id, format, term_, false}).has_value());
  world_.count("commands held by a restore",
               broker::hold_commands_of_node(founder.disk, copies_.front().taken_at).value());
  cluster::ClusterId id = founder.file.directory.cluster;
  ++id.bytes[1];
  founder.file.directory = cluster::create_directory(id, "sim", {place_of(founder)});
  founder.file.directory.format_version = format;
  cluster::begin_replication(founder.file.directory, true);
}

bool step_joins(World& world, Rng& rng) {
  Server& founder = *world.servers().front();
  if (!founder.is_running()) return false;
  const auto next = std::ranges::find_if(world.servers(), &Server::is_kept_down);
  if (next == world.servers().end()) {
    return world.is_round() &&
           std::ranges::all_of(founder.node()->replication()->core().status().groups,
                               &broker::LaneStatus::is_complete);
  }
  Server& joiner = **next;
  if (const auto* const member = founder.file.directory.find(place_of(joiner).node)) {
    NARU_CHECK(member->number == joiner.options.member);
    joiner.file.directory = founder.file.directory;
    joiner.is_kept_down = false;
  } else if (rng.chance(0.1)) {
    founder.node()->replication()->core().controller().admit(place_of(joiner));
  }
  return false;
}

}  // namespace naru::test
