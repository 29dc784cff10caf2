// SimNode's part that belongs to a cluster.

#include <algorithm>

#include "broker/session/context/planted_fault.hpp"
#include "cluster/lanes/lane_places.hpp"
#include "storage/base/check.hpp"
#include "test/sim/sim_node.hpp"

namespace naru::test {

using namespace broker;  // NOLINT: the cores are the vocabulary of this file.

// What a replica would do: the record is all it gets.
void SimNode::follow(const storage::Record& record) {
  if (moves_) return moves_->on_applied(record);
  storage::Record copy;
  NARU_CHECK(storage::decode_record(storage::encode_record(record), copy));
  storage::MessageRef message;
  const auto carry = [&](const SharedBytes& bytes) {
    if (bytes) message = storage::Message::decode(*bytes);
  };
  if (const auto* enqueued = std::get_if<storage::Enqueued>(&copy.body)) carry(enqueued->message);
  if (const auto* outbox = std::get_if<storage::OutboxPut>(&copy.body)) carry(outbox->message);
  if (const auto* delayed = std::get_if<storage::DelayedPut>(&copy.body)) carry(delayed->message);
  if (const auto* as = std::get_if<storage::DelayedPutAs>(&copy.body)) carry(as->message);
  if (const auto* appended = std::get_if<storage::StreamAppended>(&copy.body)) {
    carry(appended->row.message);
  }
  Effects effects;
  LaneState& lane = followers_[copy.head.lane];
  lane.apply(copy, 1, message, effects);
  lane.apply(copy, 1, message, effects);
}

void SimNode::send(std::uint16_t from, Place place, std::vector<Hop> hops, Instant now) {
  const MemberNumber member = member_of(place);
  if (place == nowhere) return;
  if (member != options_.member) {
    const std::uint32_t known = shards_[from]->settings().cluster.losses_of(member);
    if (known != peers_.losses[member]) return;
    for (Bytes& mail :
         encode_hops(place, own_store(now), hops,
                     shards_[from]->settings().cluster.supports(feature::joined_appends))) {
      away_.emplace_back(member, std::move(mail));
    }
    return;
  }
  for (Hop& hop : hops) boxes_[shard_in(place)].hops.push_back(std::move(hop));
}

// Before any hop that may rely on them.
void SimNode::tell_news() {
  if (routes_.has_news()) peers_.routes->send_updates(true);
}

void SimNode::forget_routes() {
  while (peers_.routes->forget_step()) {
  }
}

void SimNode::use_view(std::function<void()> done) {
  ClusterView view = states().view();
  view.losses = peers_.losses;
  const bool asks = options_.settings.planted != PlantedFault::publish_unasked;
  view.knows_all = view.knows_all || !asks;
  ++peers_.pending_views;
  const auto open = std::make_shared<std::size_t>(shards_.size());
  for (SimMail& box : boxes_) {
    box.posted.emplace_back([this, view, open, done](ShardCore& core) {
      core.set_cluster(view);
      if (--*open != 0) return;
      --peers_.pending_views;
      settled_.push_back(done);
    });
  }
  if (!moves_) return;
  std::set<MemberNumber> reachable;
  states().view().each_node([&](MemberNumber peer) { reachable.insert(peer); });
  moves_->on_peers(std::move(reachable), now_);
}

void SimNode::place(const cluster::Directory& directory) {
  options_.homes = cluster::homes_of(directory);
  states().place(directory);
  if (directory.is_replicated()) return;
  for (const auto& shard : shards_) shard->lanes().handover().set_terms(terms_of(directory));
}

void SimNode::make_moves(std::uint64_t id, std::uint32_t incarnation) {
  const auto& moving = options_.file->moving;
  if (moving.given) horizon_.hold(moving.given->lanes);
  if (moving.taken) horizon_.hold(moving.taken->lanes);
  for (const auto& shard : shards_) {
    if (moving.given) shard->lanes().handover().close(moving.given->lanes);
  }
  SimMoves::Node node{disk_,
                      horizon_,
                      shards_,
                      *committer_,
                      *options_.file,
                      id,
                      incarnation,
                      recovered_.left_behind,
                      [this](MemberNumber to, Bytes mail) { away_.emplace_back(to, mail); },
                      [this](const cluster::Directory& next) { on_directory(next); },
                      [this](bool is_held, std::function<void()> done) {
                        states().hold(is_held);
                        use_view(std::move(done));
                      }};
  moves_ = std::make_unique<SimMoves>(std::move(node), options_.member, rng_.fork());
}

void SimNode::make_replication(std::uint32_t incarnation) {
  SimReplication::Node node;
  node.now = [this] { return now_ + peers_.raft_ahead; };
  node.store_now = [this] { return own_store(now_); };
  node.wall = [this] { return wall(now_); };
  node.send = [this](MemberNumber to, Bytes mail) {
    tell_news();
    away_.emplace_back(to, std::move(mail));
  };
  node.submit = [this](std::vector<storage::CommitUnit> units, bool resumes) {
    if (resumes) committer_->resume(options_.shards);
    committer_->submit(options_.shards, std::move(units));
  };
  node.post = [this](LaneId lane, std::function<void(ShardCore&)> work) {
    boxes_[lane % options_.shards].posted.push_back(std::move(work));
  };
  node.use_leaders = [this](const std::vector<MemberNumber>& leaders, bool is_paused,
                            std::function<void()> done) {
    states().use_leaders(leaders);
    states().hold(is_paused);
    use_view(std::move(done));
  };
  node.adopt = [this](const cluster::Directory& directory) { on_directory(directory); };
  options_.replication.raft.self = options_.member;
  options_.replication.queue_pages = &queue_pages_;
  options_.replication.planted = options_.settings.planted;
  replication_ = std::make_unique<SimReplication>(std::move(node), options_.replication, horizon_,
                                                  routes_, rng_.fork());
  NARU_CHECK(
      replication_->recovery().read(disk_, options_.file->directory, incarnation).has_value());
}

void SimNode::on_replicated_directory(const cluster::Directory& directory) {
  place(directory);
  replication_->core().on_directory(directory);
  liveness_.on_members_changed();
  const Bytes placed = encode_mail(mail::Placed{cluster::encode_directory(directory)});
  states().view().each_node([&](MemberNumber peer) { away_.emplace_back(peer, placed); });
  use_view([this, directory] { forget_removed(directory); });
}

void SimNode::forget_removed(const cluster::Directory& directory) {
  for (const cluster::DirectoryMember& each : directory.members) {
    if (each.removed) peers_.routes->remove_member(each.number);
  }
  forget_routes();
}

// As NodeCluster does: others hear of it ahead of what rests on it.
void SimNode::on_directory(const cluster::Directory& directory) {
  if (cluster::compare(options_.file->directory, directory) != cluster::Succession::newer) return;
  options_.file->directory = directory;
  if (replication_) return on_replicated_directory(directory);
  bool inherits = false;
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    const bool was_lost = directory.find(options_.homes[lane])->removed;
    inherits = inherits || (was_lost && directory.lanes[lane].home == options_.member);
  }
  place(directory);
  if (inherits) states().begin_rebuild();
  liveness_.on_members_changed();
  const Bytes placed = encode_mail(mail::Placed{cluster::encode_directory(directory)});
  states().view().each_node([&](MemberNumber peer) { away_.emplace_back(peer, placed); });
  const auto announce = [this] {
    tell_news();
    peers_.routes->confirm_lanes();
  };
  use_view([=, this] {
    forget_removed(directory);
    if (!inherits) return announce();
    moves_->await_groups([this, announce] {
      states().end_rebuild();
      use_view(announce);
    });
  });
  moves_->on_directory(now_);
}

void SimNode::remove_member(MemberNumber peer) {
  cluster::Directory next = options_.file->directory;
  std::vector<MemberNumber> heirs{options_.member};
  states().view().each_node([&](MemberNumber heir) { heirs.push_back(heir); });
  NARU_CHECK(cluster::give_up_member(next, peer, heirs));
  on_directory(next);
}

void SimNode::tell_all(MemberNumber peer) {
  tell_news();
  if (options_.file != nullptr) {
    const Bytes directory = cluster::encode_directory(options_.file->directory);
    away_.emplace_back(peer, encode_mail(mail::Placed{directory}));
  }
  peers_.routes->begin_table(peer, 0);
  if (replication_ && options_.file->directory.supports(feature::lane_route_tables))
    peers_.routes->describe_table(peer);
  while (peers_.routes->send_step([](MemberNumber) { return true; })) {
  }
}

void SimNode::hear(MemberNumber peer, BytesView bytes, Instant at) {
  const Instant now = options_.clock.local(at);
  now_ = now;
  NodeMail mail;
  NARU_CHECK(decode_mail(bytes, mail));
  if (const auto* const probe = std::get_if<mail::Moving>(&mail);
      probe != nullptr && peers_.clock && ClusterClock::is_probe(probe->message)) {
    return send_probe(peer, peers_.clock->receive(peer, probe->message, read_clocks()));
  }
  const bool is_accepted = liveness_.accepted(id_of(peer)) != nullptr;
  if (!is_accepted && !std::holds_alternative<mail::Placed>(mail) &&
      !std::holds_alternative<mail::Greeting>(mail)) {
    return;
  }
  if (const auto* const greeting = std::get_if<mail::Greeting>(&mail)) {
    liveness_.on_greeting(id_of(peer), greeting->shards);
  } else if (const auto* const routes = std::get_if<mail::Routes>(&mail)) {
    if (!peers_.routes->receive(peer, routes->news)) return;
    forget_routes();
    states().told(peer);
    use_view();
  } else if (const auto* const placed = std::get_if<mail::Placed>(&mail)) {
    cluster::Directory directory;
    NARU_CHECK(cluster::decode_directory(placed->directory, directory));
    if (!replication_ && is_accepted) states().placed(peer, cluster::homes_of(directory));
    on_directory(directory);
  } else if (const auto* const moving = std::get_if<mail::Moving>(&mail)) {
    if (moves_) return moves_->on_message(peer, moving->message, peers_.clocks[peer], now);
    NARU_CHECK(replication_->core().on_frame(peer, moving->message));
  } else if (std::holds_alternative<mail::OnlyLaneRoutes>(mail)) {
    states().has_only_lane_routes(peer);
    use_view();
  } else if (const auto* const leading = std::get_if<mail::Leading>(&mail)) {
    NARU_CHECK(replication_->core().on_mail(peer, leading->message));
  } else {
    const auto& hops = std::get<mail::Hops>(mail);
    const StoreMillis sent_at = peers_.clocks[peer].when(hops.sent_at, own_store(now));
    auto came = std::make_shared<std::vector<Hop>>();
    NARU_CHECK(decode_hops(hops, sent_at, *came));
    boxes_[hops.shard].posted.emplace_back([came, peer](ShardCore& core) {
      for (Hop& hop : *came) core.on_far_hop(hop, peer);
    });
  }
}

}  // namespace naru::test
