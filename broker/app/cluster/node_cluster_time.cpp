// NodeCluster's part that looks around: who is silent, who is missing, and what an operator sees.

#include <utility>

#include <boost/asio/post.hpp>

#include "broker/app/cluster/node_cluster.hpp"
#include "broker/app/cluster/node_replication.hpp"
#include "cluster/net/addresses.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace asio = boost::asio;

namespace {

constexpr Seconds look_around_every{10};
constexpr Seconds health_every{1};

}  // namespace

void NodeCluster::on_time() {
  const Instant now = clock_.now();
  if (now >= due_.leave) {
    due_.leave = Instant::never();
    if (!founding_->directory()) join({});  // Another one may answer.
  }
  if (now >= due_.look) {
    due_.look = now + look_around_every;
    look_around();
  }
  if (now >= founding_->next_deadline()) {
    founding_->on_time(now);
    carry_out();
  }
  if (now >= core_.liveness().recheck_at()) follow_members();
  note_awaited_members();
  watch_strangers(now);
  calls_.on_time(now);
  if (replication_ != nullptr) replication_->set_room(host_->disk_room());
  core_.tick();
  if (host_ != nullptr && now >= due_.health) {
    due_.health = now + health_every;
    const std::uint32_t before = gossip_->membership().own().health.number;
    gossip_->with(
        [&](cluster::Membership& membership, Instant) { membership.set_health(host_->health()); });
    facts_changed_ = facts_changed_ || gossip_->membership().own().health.number != before;
  }
  if (core_.take_change()) facts_changed_ = true;
  if (std::exchange(facts_changed_, false)) note_facts();
  const Instant done = clock_.now();
  timer_.expires_after(done.next_beat(PeerCore::tick_interval) - done);
  timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error) on_time();
  });
}

void NodeCluster::watch_strangers(Instant now) {
  if (!gossip_->membership().has_stranger()) return;
  std::optional<cluster::Address> stranger;
  gossip_->with([&](cluster::Membership& members, Instant) { stranger = members.take_stranger(); });
  if (!stranger || !finder_.note_stranger(*stranger, now)) return;
  facts_changed_ = true;
  log(Severity::warning, "another cluster has the same key",
      {{"address", to_text(*stranger)},
       {"remedy", finder_.other_cluster(now).empty() ? "give one of the clusters a different key"
                                                     : other_cluster_problem(to_text(*stranger))}});
}

void NodeCluster::look_around() {
  core_.send_route_checksum();
  facts_changed_ = true;  // Who has left is forgotten one day, and nobody tells of that.
  finder_.look_up_again([this] { tell_seeds(); });
  tell_seeds();
  const auto& conflict = gossip_->membership().conflict();
  if (!conflict) return;
  log(Severity::error, "another process has this node's data",
      {{"address", to_text(conflict->other)},
       {"remedy", "stop the one that runs on the copy, and move its data directory aside"}});
}

// ---- for operators -----------------------------------------------------------------------------

void NodeCluster::note_facts() {
  std::vector<MemberFacts> facts;
  const auto& directory = founding_->directory();
  const auto& members = gossip_->membership().members();
  if (directory) {
    for (const cluster::DirectoryMember& each : directory->members) {
      if (each.removed && each.at.node != self_) continue;
      MemberFacts& one = facts.emplace_back();
      one.number = each.number;
      one.details.name = each.at.node == self_ ? config_.node_name : each.name;
      one.details.clock_offset = clock_.offset_of(each.number);
      one.node = to_text(each.at.node);
      one.address = to_text(each.at.address);
      one.state = each.at.node == self_ ? "self" : "unknown";
      one.linked = core_.liveness().is_greeted(each.at.node);  // Who hangs is of no use.
      if (core_.is_serving() && core_.states().is_dead(each.number)) one.state = "dead";
      one.unheard = core_.is_serving() && core_.states().unheard() == each.number;
      for (LaneId lane = 0; lane < directory->lanes.size(); ++lane) {
        const MemberNumber leader =
            replication_ != nullptr ? core_.states().homes()[lane] : directory->lanes[lane].home;
        if (leader == each.number) one.lanes.push_back(lane);
      }
      if (const auto found = members.find(each.at.node); found != members.end()) {
        one.state = to_text(found->second.row.state);
        one.address = to_text(found->second.row.address);
        one.serving = found->second.row.health.serving;
        one.disk_ok = found->second.row.health.disk_ok;
        one.feature_level_max = found->second.row.health.feature_level;
      } else if (each.at.node == self_) {
        one.refused_datagrams = gossip_->refused().all();
        one.refused_links = peers_->counts().all_refused();
        one.feature_level = directory->feature_level;
        one.feature_level_max = cluster::feature_level_max;
        one.details.wrong_routes = routes_.wrong_sums();
        one.details.is_removed = each.removed;
        one.details.is_paused = !core_.is_serving() || !core_.states().view().knows_all;
        one.details.clock_offset = clock_.own_offset();
        one.details.other_cluster = finder_.other_cluster(clock_.now());
        one.serving = gossip_->membership().own().health.serving;
        one.disk_ok = gossip_->membership().own().health.disk_ok;
      }
    }
  } else {
    for (const auto& [node, each] : members) {
      facts.push_back({0,
                       to_text(node),
                       to_text(each.row.address),
                       std::string{to_text(each.row.state)},
                       false,
                       {},
                       each.row.health.serving,
                       each.row.health.disk_ok});
    }
  }
  const std::lock_guard lock{mutex_};
  facts_ = std::move(facts);
}

std::vector<MemberFacts> NodeCluster::members() const {
  const std::lock_guard lock{mutex_};
  return facts_;
}

}  // namespace naru::broker
