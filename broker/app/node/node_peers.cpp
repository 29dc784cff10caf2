// Node's part that belongs to a cluster.

#include <signal.h>

#include <algorithm>
#include <atomic>

#include "broker/app/node/node.hpp"
#include "broker/session/peer/far_hops.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace {

constexpr std::size_t silent_most = 5;  // Times that its health was asked for, once a second.

// main() has blocked them until the node runs.
bool is_told_to_stop() {
  sigset_t pending;
  sigemptyset(&pending);
  sigpending(&pending);
  return sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1;
}

// Also true where it cannot be read: that is found out when the lanes are loaded.
bool has_lane_rows(const storage::KvStore& store) {
  using storage::Family;
  constexpr Family families[] = {Family::session,  Family::cursor, Family::inbound,
                                 Family::retained, Family::ledger, Family::stream};
  return std::ranges::any_of(families, [&](Family family) {
    const auto rows = store.scan(family, {}, {});
    return rows->valid() || !rows->status();
  });
}

}  // namespace

Result<void> Node::join_cluster() {
  if (config_.cluster.name.empty()) return {};
  routes_.begin_telling();
  cluster_ = std::make_unique<NodeCluster>(
      config_.cluster, NodeCluster::Places{config_.persistence_location, config_.api_socket},
      routes_);
  const auto started = cluster_->start(store_.node.node, has_lane_rows(*store_.look));
  if (!started) return started;
  directory_ = cluster_->wait_until_member(is_told_to_stop);
  if (!directory_) return Error{Errc::unavailable, "told to stop before it belonged to a cluster"};
  member_ = directory_->find(cluster_->self())->number;
  log(Severity::notice, "member of the cluster", {{"name", directory_->name}, {"number", member_}});
  return {};
}

void Node::deliver(Place place, std::uint32_t losses, std::vector<Hop>& hops) {
  if (member_of(place) == member_) return shards_[shard_in(place)]->put_hops(hops);
  cluster_->send(place, losses, hops, store_now());
}

void Node::use_view(const ClusterView& view, std::function<void()> done) {
  const auto open = std::make_shared<std::atomic<std::size_t>>(shards_.size());
  for (const auto& shard : shards_) {
    shard->post([view, open, done](ShardCore& core) {
      core.set_cluster(view);
      if (--*open == 0) done();
    });
  }
}

// Behind the views that came before them.
// The shard decodes them, so that what they are made of comes from its own memory and goes back.
// They are not done while queues are full that they may have added to: so their node slows down.
void Node::put_far(FarMail&& mail, std::function<void()> done) {
  const auto far = std::make_shared<const FarMail>(std::move(mail));
  shards_[far->hops.shard]->post([this, far, done = std::move(done)](ShardCore& core) {
    std::vector<Hop> came;
    if (!decode_hops(far->hops, far->sent_at, came)) *far->is_unreadable = true;
    if (*far->is_unreadable) came.clear();
    const bool is_stored = done && std::ranges::any_of(came, adds_to_disk);
    for (Hop& hop : came) core.on_far_hop(hop);
    if (done) pressure_.after_relief(is_stored, done);
  });
}

cluster::Health Node::health() {
  // This is asked once a second: a disk that hangs is not to stop links, and every SUBSCRIBE.
  pressure_.disk.let_go();
  beat_->round(
      [this](std::size_t n) { shards_[n]->post([this, n](ShardCore&) { beat_->on_answer(n); }); });
  cluster::Health health;
  health.serving = beat_->silent_rounds() < silent_most;
  health.disk_ok = disk_.room() == DiskRoom{};
  health.feature_level = cluster::feature_level_max;
  return health;
}

std::vector<MemberFacts> Node::members() const {
  return cluster_ ? cluster_->members() : std::vector<MemberFacts>{};
}

FarRoutes Node::far_routes(const FarQuery& query) const { return routes_.far(query); }

void Node::give_up_member(std::uint16_t number) {
  if (cluster_) cluster_->give_up(number);
}

}  // namespace naru::broker
