// NodeCluster's part that keeps the directory: who is a member, and where the lanes are.

#include <unistd.h>

#include <csignal>
#include <utility>

#include <boost/asio/post.hpp>

#include "broker/app/cluster/node_cluster.hpp"
#include "broker/app/cluster/node_replication.hpp"
#include "cluster/lanes/lane_places.hpp"
#include "cluster/lanes/replica_plan.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace asio = boost::asio;
using cluster::LinkClass, cluster::NodeId;

namespace {

constexpr Millis restart_delay{200};
constexpr Seconds leave_after{10};  // A cluster that does not take this node.

// With a delay, the response to the operator's request and the directory for the peers leave first.
void raise_after(asio::io_context& context, Millis delay, int signal) {
  const auto timer = std::make_shared<asio::steady_timer>(context, delay);
  timer->async_wait(
      [timer, signal](const boost::system::error_code&) { ::kill(::getpid(), signal); });
}

// Who leads a lane rests on it, and votes do.
void write_row(const std::string& directory, const ClusterRow& row) {
  const auto written = write_cluster_row(directory, row);
  if (written) return;
  log(Severity::error, "cannot keep the directory", {{"why", written.error().text}});
  std::abort();
}

bool has_retired(const cluster::MemberRole& role) {
  return role.is_retiring() && !role.is_abandoned && !role.is_away;
}

// A retired node has handed over all its data first.
void log_removal(bool is_retired) {
  if (is_retired) {
    log(Severity::notice, "given up by the cluster",
        {{"why", "this node was retired, and the other nodes have its data"}});
    return;
  }
  log(Severity::error, "given up by the cluster",
      {{"why", "other nodes now lead its lanes"},
       {"remedy", "this node was removed; " + Bytes{given_up_remedy}}});
}

}  // namespace

ClusterView first_view(const cluster::Directory& directory, const NodeId& self,
                       std::uint16_t shards) {
  PeerStates states{directory.find(self)->number, shards};
  states.hold(directory.is_replicated());
  states.place(directory);
  return states.view();
}

void NodeCluster::carry_out() {
  std::vector<cluster::Founding::Output> outputs = founding_->take_outputs();
  while (!outputs.empty()) {
    for (cluster::Founding::Output& output : outputs) {
      if (auto* const send = std::get_if<cluster::Founding::Send>(&output)) {
        peers_->send(send->to, LinkClass::control,
                     cluster::founding::encode_message(send->message));
      } else if (auto* const store = std::get_if<cluster::Founding::Store>(&output)) {
        row_.kept = std::move(store->bytes);
        write_row(places_.directory, row_);
        founding_->on_stored();
      } else if (auto* const belongs = std::get_if<cluster::Founding::Belongs>(&output)) {
        on_directory(belongs->directory);
      } else if (auto* const applies = std::get_if<cluster::Founding::Applies>(&output)) {
        if (replication_ != nullptr) replication_->core().controller().admit(applies->node);
      } else {
        const auto& refused = std::get<cluster::Founding::Refused>(output);
        log(Severity::warning, "another cluster",
            {{"node", to_text(refused.peer)}, {"why", refused.reason}});
        const bool waits_in_vain = !founding_->directory() && !cluster_.is_nobody();
        if (waits_in_vain) due_.leave = std::min(due_.leave, clock_.now() + leave_after);
      }
    }
    outputs = founding_->take_outputs();
  }
}

const cluster::DirectoryMember* NodeCluster::member(const NodeId& node) const {
  const auto& directory = founding_->directory();
  if (!directory) return nullptr;
  const cluster::DirectoryMember* const found = directory->find(node);
  return found == nullptr || found->removed ? nullptr : found;
}

void NodeCluster::on_directory(const cluster::Directory& directory) {
  if (cluster_ != directory.cluster) {
    asio::post(context_, [this, id = directory.cluster] { join(id); });
  }
  clock_.join(directory.find(self_)->number);
  if (!directory.supports(feature::cluster_time) ||
      std::ranges::count(directory.members, false, &cluster::DirectoryMember::removed) == 1)
    clock_.settle_alone();
  door_.reset();  // Its path is the node's from now on.
  {
    const std::lock_guard lock{mutex_};
    joined_ = directory;
  }
  changed_.notify_all();
  facts_changed_ = true;
  finder_.know(directory, self_);
  if (!liveness_.is_started()) return;
  if (member(self_) == nullptr) {
    const LaneControl* const control =
        replication_ != nullptr ? static_cast<LaneControl*>(replication_) : lanes();
    const bool is_draining = control->moving().draining;
    const MemberNumber number = directory.find(self_)->number;
    log_removal(directory.is_replicated()
                    ? has_retired(directory.roles[number - 1u])
                    : is_draining && std::ranges::count(states().homes(), number) == 0);
    note_facts();
    return raise_after(context_, is_draining ? restart_delay : Millis{0}, SIGTERM);
  }
  if (directory.is_replicated()) return on_replicated_directory(directory);
  const std::vector<MemberNumber> homes = states().homes();
  states().place(directory);
  const bool has_moved = !homes.empty() && homes != states().homes();
  if (has_moved) {  // Others hear of it ahead of whatever rests on it.
    const Bytes placed = encode_mail(mail::Placed{cluster::encode_directory(directory)});
    for (const NodeId& node : std::set{liveness_.linked()}) traffic_.send(node, placed);
  }
  moves_->on_directory(directory);
  const MemberNumber self = member(self_)->number;
  bool gains = false;
  bool inherits = false;
  for (std::size_t lane = 0; has_moved && lane < homes.size(); ++lane) {
    if (states().homes()[lane] != self || homes[lane] == self) continue;
    gains = true;
    inherits = inherits || directory.find(homes[lane])->removed;
  }
  if (inherits) states().begin_rebuild();
  liveness_.on_members_changed();
  use_view([=, this] {
    asio::post(context_, [=, this] { on_directory_applied(directory, gains, inherits); });
  });
  note_facts();  // Whoever has seen lanes arrive may ask for the next move at once.
}

void NodeCluster::on_replicated_directory(const cluster::Directory& directory) {
  if (replication_ == nullptr || replication_->core().needs_restart_for(directory)) {
    const char* const reason =
        replication_ == nullptr ? "the cluster is now replicated" : "a member was removed by force";
    log(Severity::notice, "restarting", {{"reason", reason}});
    return raise_after(context_, restart_delay, restart_signal());
  }
  states().place(directory);
  replication_->core().on_directory(directory);
  liveness_.on_members_changed();
  use_view([this, directory] {
    asio::post(context_, [this, directory] { forget_removed(directory); });
  });
  note_facts();
}

void NodeCluster::forget_removed(const cluster::Directory& directory) {
  for (const cluster::DirectoryMember& each : directory.members) {
    if (each.removed) sync_.remove_member(each.number);
  }
  forget_routes();
}

// Every shard has the new view. Until then a publish had to match the routes of a removed member,
// or it would have been acknowledged without being stored.
void NodeCluster::on_directory_applied(const cluster::Directory& directory, bool gains,
                                       bool inherits) {
  forget_removed(directory);
  if (inherits) {
    moves_->await_groups([this] {
      states().end_rebuild();
      use_view([this] { asio::post(context_, [this] { tell_what_is_wanted(); }); });
    });
  } else if (gains) {
    tell_what_is_wanted();
  }
}

// ---- lanes that change their home --------------------------------------------------------------

cluster::move::Kept NodeCluster::moving() const {
  cluster::move::Kept kept;
  cluster::move::decode_kept(row_.moving, kept);  // start() has seen that it can be read.
  return kept;
}

void NodeCluster::serve(ClusterHost& host, LaneCarrier& carrier, const ClusterMoves::Start& start) {
  ClusterMoves::Ways ways;
  ways.send = [this](MemberNumber to, Bytes mail) {
    const cluster::DirectoryMember* const known = founding_->directory()->find(to);
    if (known != nullptr && is_linked(known->at.node)) {
      traffic_.send(known->at.node, std::move(mail));
    }
  };
  ways.keep = [this](const Bytes& kept) {
    row_.moving = kept;
    row_.format = kept.empty() ? 1 : 2;
    write_row(places_.directory, row_);
  };
  ways.change = [this](const cluster::Directory& next) {
    if (founding_->change(next)) asio::post(context_, [this] { carry_out(); });
  };
  ways.hold = [this](bool is_held, std::function<void()> done) {
    states().hold(is_held);
    use_view(std::move(done));
  };
  ways.store_now = [&host] { return host.store_now(); };
  moves_ =
      std::make_unique<ClusterMoves>(context_, clock_, carrier, std::move(ways), start, moving());
  asio::post(context_, [this, &host, start] {
    host_ = &host;
    shards_ = start.shards;
    liveness_.start(start.self, shards_);
    on_directory(start.directory);
    on_directory(*founding_->directory());  // It may be a newer one.
  });
}

const NodeId& NodeCluster::node_of(MemberNumber number) const {
  static const NodeId nobody;
  const cluster::DirectoryMember* const known = founding_->directory()->find(number);
  return known == nullptr ? nobody : known->at.node;
}

void NodeCluster::serve(ClusterHost& host, NodeReplication& replication,
                        const ClusterMoves::Start& start) {
  NodeReplication::Cluster cluster;
  cluster.frames.send = [this](MemberNumber to, BytesView piece) {
    return peers_->send(node_of(to), LinkClass::bulk, piece);
  };
  cluster.frames.send_urgent = [this](MemberNumber to, BytesView piece) {
    peers_->send(node_of(to), LinkClass::control, piece);
  };
  cluster.frames.unacknowledged = [this](MemberNumber to) -> std::optional<std::uint64_t> {
    if (!calls_.is_open(node_of(to))) return std::nullopt;
    const auto [acknowledged, end] = peers_->progress(node_of(to), LinkClass::bulk);
    return end - acknowledged;
  };
  cluster.send_mail = [this](MemberNumber to, Bytes mail) {
    const std::lock_guard lock{mutex_};
    sync_.send_updates();
    put(to, std::move(mail));
  };
  cluster.use_leaders = [this](const std::vector<MemberNumber>& leaders, bool is_paused,
                               std::function<void()> done) {
    if (!clock_.is_settled() && std::ranges::max(leaders) != 0)
      clock_.settle_alone();  // A lane has one voter.
    states().use_leaders(leaders);
    states().hold(is_paused);
    use_view(std::move(done));
  };
  cluster.adopt = [this](const cluster::Directory& committed) {
    founding_->adopt(committed);
    carry_out();
  };
  cluster.store_now = [&host] { return host.store_now(); };
  cluster.wall = [this] { return clock_.wall(); };
  cluster.listen = start.listen;
  asio::post(context_, [this, &host, &replication, cluster, start] {
    host_ = &host;
    shards_ = start.shards;
    liveness_.start(start.self, shards_);
    states().hold(true);
    replication_ = &replication;
    replication.start(cluster, start.directory);
    on_directory(*founding_->directory());
  });
}

void NodeCluster::begin_replication() {
  asio::post(context_, [this] {
    cluster::Directory next = *founding_->directory();
    if (next.is_replicated()) return;
    cluster::begin_replication(next, false);
    ++next.number;
    if (founding_->change(next)) carry_out();
  });
}

void NodeCluster::raise_format(FormatVersion version, std::vector<MemberNumber> supporters) {
  asio::post(context_, [this, version, agreed = std::move(supporters)] {
    if (replication_ != nullptr)
      return replication_->core().controller().raise_format(version, agreed);
    cluster::Directory next = *founding_->directory();
    if (next.is_replicated()) return;  // This node is about to restart.
    if (cluster::raise_format(next, version, agreed) && founding_->change(next)) carry_out();
  });
}

FormatVersion NodeCluster::format_version() const {
  const std::lock_guard lock{mutex_};
  return joined_->format_version;
}

// By lanes that have come, too: nobody publishes before it knows that. Who is still being told of
// everything hears it in the end.
void NodeCluster::tell_what_is_wanted() {
  const std::lock_guard lock{mutex_};
  sync_.confirm_lanes();
}

void NodeCluster::give_up(MemberNumber number, bool is_forced) {
  asio::post(context_, [this, number, is_forced] {
    cluster::Directory next = *founding_->directory();
    if (replication_ != nullptr) {
      if (!is_forced) return replication_->core().controller().remove(number);
      cluster::abandon_member(next, number, clock_.wall());
      founding_->adopt(next);
      return carry_out();
    }
    std::vector<MemberNumber> heirs;
    for (const cluster::DirectoryMember& each : next.members) {
      const bool is_there = each.at.node == self_ || is_linked(each.at.node);
      if (is_there && !each.removed && each.number != number) heirs.push_back(each.number);
    }
    // Who writes the directory has lane 0.
    if (next.lanes[0].home == number) cluster::inherit_lane(next, 0, next.find(self_)->number);
    const bool given_up = cluster::give_up_member(next, number, heirs) && founding_->change(next);
    log(given_up ? Severity::notice : Severity::error,
        given_up ? "member given up" : "member cannot be given up", {{"number", number}});
    carry_out();
  });
}

MemberNumber NodeCluster::home_of(LaneId lane) const {
  const std::lock_guard lock{mutex_};
  return joined_->lanes[lane].home;
}

}  // namespace naru::broker
