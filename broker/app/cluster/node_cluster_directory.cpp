// NodeCluster's part that keeps the directory: who is a member, and where the lanes are.

#include <unistd.h>

#include <csignal>
#include <utility>

#include <boost/asio/post.hpp>

#include "broker/app/cluster/node_cluster.hpp"
#include "broker/app/cluster/node_replication.hpp"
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

void restart(asio::io_context& context, const char* reason) {
  log(Severity::notice, "restarting", {{"reason", reason}});
  raise_after(context, restart_delay, restart_signal());
}

}  // namespace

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

const cluster::Directory* NodeCluster::directory() const {
  const auto& joined = founding_->directory();
  return joined && !joined->is_outdated() ? &*joined : nullptr;
}

void NodeCluster::on_peer_directory(const NodeId& node, cluster::Directory directory) {
  founding_->on_message(node, cluster::founding::Told{std::move(directory)}, clock_.now());
  carry_out();
}

void NodeCluster::adopt_directory(const cluster::Directory& committed) {
  founding_->adopt(committed);
  carry_out();
}

void NodeCluster::on_directory(const cluster::Directory& directory) {
  if (cluster_ != directory.cluster) {
    asio::post(context_, [this, id = directory.cluster] { join(id); });
  }
  facts_changed_ = true;
  finder_.know(directory, self_);
  if (directory.is_outdated()) return;
  clock_.join(directory.find(self_)->number);
  core_.settle_clock(directory);
  door_.reset();  // Its path is the node's from now on.
  {
    const std::lock_guard lock{mutex_};
    joined_ = directory;
  }
  changed_.notify_all();
  switch (core_.on_directory(directory)) {
    case DirectoryOutcome::not_serving: return;
    // Whoever has seen lanes arrive may ask for the next move at once.
    case DirectoryOutcome::applied: return note_facts();
    case DirectoryOutcome::removed: return stop_as_removed(directory);
    case DirectoryOutcome::restart_for_replication:
      return restart(context_, "the cluster is now replicated");
    case DirectoryOutcome::restart_for_removal:
      return restart(context_, "a member was removed by force");
  }
}

void NodeCluster::stop_as_removed(const cluster::Directory& directory) {
  const LaneControl* const control =
      replication_ != nullptr ? static_cast<LaneControl*>(replication_) : lanes();
  const bool is_draining = control->moving().draining;
  const MemberNumber number = directory.find(self_)->number;
  log_removal(directory.is_replicated()
                  ? has_retired(directory.roles[number - 1u])
                  : is_draining && std::ranges::count(core_.states().homes(), number) == 0);
  note_facts();
  raise_after(context_, is_draining ? restart_delay : Millis{0}, SIGTERM);
}

// ---- lanes that change their home --------------------------------------------------------------

cluster::move::Kept NodeCluster::moving() const {
  cluster::move::Kept kept;
  cluster::move::decode_kept(row_.moving, kept);  // start() has seen that it can be read.
  return kept;
}

void NodeCluster::serve(ClusterHost& host, LaneCarrier& carrier, const ClusterMoves::Start& start) {
  ClusterMoves::Ways ways;
  ways.send = [this](MemberNumber to, Bytes mail) { core_.send_direct(to, std::move(mail)); };
  ways.keep = [this](const Bytes& kept) {
    row_.moving = kept;
    row_.format = kept.empty() ? 1 : 2;
    write_row(places_.directory, row_);
  };
  ways.change = [this](const cluster::Directory& next) {
    if (founding_->change(next)) asio::post(context_, [this] { carry_out(); });
  };
  ways.hold = [this](bool is_held, std::function<void()> done) {
    core_.hold_publishes(is_held, std::move(done));
  };
  ways.store_now = [&host] { return host.store_now(); };
  moves_ =
      std::make_unique<ClusterMoves>(context_, clock_, carrier, std::move(ways), start, moving());
  asio::post(context_, [this, &host, start] {
    host_ = &host;
    core_.serve(start.self, host, start.shards, *moves_);
    on_directory(start.directory);
    on_directory(*founding_->directory());  // It may be a newer one.
  });
}

void NodeCluster::serve(ClusterHost& host, NodeReplication& replication,
                        const ClusterMoves::Start& start) {
  asio::post(context_, [this, &host, &replication, start] {
    host_ = &host;
    replication_ = &replication;
    core_.serve(start.self, host, start.shards, replication);
    replication.start(core_, start.directory, start.listen);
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

void NodeCluster::give_up(MemberNumber number, bool is_forced) {
  asio::post(context_, [this, number, is_forced] {
    cluster::Directory next = *founding_->directory();
    if (replication_ != nullptr) {
      if (!is_forced) return replication_->core().controller().remove(number);
      cluster::abandon_member(next, number, clock_.wall());
      return adopt_directory(next);
    }
    const bool given_up = core_.plan_removal(next, self_, number) && founding_->change(next);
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
