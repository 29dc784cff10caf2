#include "broker/app/cluster/node_cluster.hpp"

#include <algorithm>
#include <random>
#include <utility>

#include <boost/asio/post.hpp>

#include "broker/api/cluster/waiting_api.hpp"
#include "broker/app/cluster/incarnation.hpp"
#include "broker/config/cluster_keys.hpp"
#include "broker/text/parse_number.hpp"
#include "cluster/net/addresses.hpp"
#include "cluster/net/name_lookup.hpp"
#include "cluster/net/who_is_at.hpp"
#include "cluster/wire/seal_keys.hpp"
#include "storage/base/check.hpp"
#include "storage/base/crc32c.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace asio = boost::asio;
using cluster::Address, cluster::address_of, cluster::LinkClass, cluster::NodeId,
    cluster::seal_keys;

namespace {

constexpr Seconds tell_every{10};  // What it waits for, where it belongs to no cluster yet.
constexpr Millis ask_every{200};
constexpr Millis answer_most{300};  // Of who may run with a copy of this node's data.
constexpr BytesView awaits_former_cluster =
    "this node has lost its store, and waits for a majority of its cluster to admit it again; to "
    "create a new cluster instead, delete the file 'cluster' in persistence_location";
constexpr Seconds find_again{3};  // A way to the others, while there is none.

std::uint64_t random_number() {
  std::random_device device;
  return std::uint64_t{device()} << 32 | device();
}

// One for each data directory, as its store names it.
NodeId node_id(std::uint64_t node) {
  NodeId id;
  for (std::size_t i = 0; i < 8; ++i) {
    id.bytes[i] = static_cast<std::uint8_t>(node >> (56 - 8 * i));
    id.bytes[15 - i] = static_cast<std::uint8_t>(id.bytes[i] ^ 0xa5);
  }
  return id;
}

// The same on every node that has the same list, and would create the same format.
std::uint64_t digest_of(const ClusterConfig& config, FormatVersion format) {
  std::vector<std::string> members;
  for (const HostPort& each : config.members) members.push_back(to_string(each));
  std::ranges::sort(members);
  Bytes text = config.name;
  for (const std::string& each : members) text += '\n' + each;
  if (config.founds_replicated()) text += "\nreplicated";
  text += "\nformat " + std::to_string(format);
  return std::uint64_t{crc32c(text)} << 32 | crc32c(text + '\n');
}

Error has_data_of_its_own() {
  return {Errc::invalid,
          "this node already has sessions or streams, and other nodes would lead most lanes of a "
          "new cluster. To keep the data, start this node once with only its own address in "
          "cluster_members, and join the others with cluster_seeds; otherwise move its data "
          "directory aside"};
}

// For what a node waits that belongs to no cluster. Each text fits into limits::log_value_bytes.
std::string awaited_by(const ClusterConfig& config, bool has_data) {
  const std::string text = "this node has not joined a cluster yet: ";
  if (has_data) {
    return text +
           "it already has sessions or streams, so it cannot join one; run 'naru cluster init' to "
           "create a cluster that keeps them";
  }
  if (config.members.size() > 1) {
    return text + "waiting until " + std::to_string(config.members.size() / 2 + 1) +
           " of its cluster_members can reach each other or, if the cluster already exists, for "
           "the leader of lane 0, which admits new nodes";
  }
  return text +
         "searching for one. If none exists yet, run 'naru cluster init' on one node. Otherwise "
         "check the cluster's name and key, and that the cluster is healthy; the log of a member "
         "shows why it rejects this node";
}

// kept: as far as it could be read.
Error unreadable(const std::string& path, const cluster::founding::Kept& kept) {
  if (kept.joined && kept.joined->format_version > format_version_max) {
    return {Errc::newer, path + ": the cluster has format version " +
                             std::to_string(kept.joined->format_version) +
                             ", and this release supports up to " +
                             std::to_string(format_version_max) + "; upgrade this node"};
  }
  if (!kept.joined || kept.joined->feature_level <= cluster::feature_level_max) {
    return {Errc::invalid, path +
                               " is damaged; restore a backup, or, in a replicated cluster, move "
                               "the data directory aside to join as a new node"};
  }
  return {Errc::newer, path + ": the cluster is at feature level " +
                           std::to_string(kept.joined->feature_level) +
                           ", and this release supports up to " +
                           std::to_string(cluster::feature_level_max) + "; upgrade this node"};
}

// key: the option that says it. Without a host it is every address.
Result<Address> resolve(const std::string& key, const HostPort& own) {
  if (own.host.empty()) return address_of(asio::ip::address_v4::any(), own.port);
  const auto found = cluster::look_up(own.host, own.port);
  if (found && !found->empty()) return address_of(cluster::ip_of(found->front()), own.port);
  return Error{Errc::invalid, key + " " + own.host + " cannot be resolved"};
}

}  // namespace

NodeCluster::NodeCluster(const ClusterConfig& config, Places places, NodeClock& clock,
                         SharedRoutes& routes)
    : config_(config),
      places_(std::move(places)),
      routes_(routes),
      clock_(clock),
      rng_(random_number()),
      calls_(rng_.next() >> 1, [this](const NodeId& node, BytesView call) {
        return peers_->send(node, LinkClass::bulk, call);
      }) {}

NodeCluster::~NodeCluster() { stop(); }

// ---- start -------------------------------------------------------------------------------------

Result<void> NodeCluster::start(const Start& start) {
  auto keys = read_cluster_keys(config_.key_file);
  if (!keys) return keys.error();
  keys_ = std::move(*keys);
  auto row = read_cluster_row(places_.directory);
  if (!row) return row.error();
  row_ = std::move(*row);
  cluster::move::Kept moving;
  if ((!row_.kept.empty() && !cluster::founding::decode_kept(row_.kept, kept_)) ||
      !cluster::move::decode_kept(row_.moving, moving)) {
    return unreadable(places_.directory + "/cluster", kept_);
  }
  self_ = node_id(start.node);
  if (kept_.joined && kept_.joined->find(self_) == nullptr) {  // The store is a new one.
    // Two such nodes would found an empty cluster beside the one that has their data.
    may_found_ = !kept_.joined->is_replicated();
    finder_.know(*kept_.joined, self_);
    kept_ = {};
  }
  if (kept_.joined && kept_.joined->find(self_)->removed) {
    return Error{Errc::refused,
                 "this node was removed from the cluster: " + Bytes{given_up_remedy}};
  }
  if (kept_.joined) {
    const Address was = kept_.joined->find(self_)->at.address;
    if (cluster::who_is_at(was, seal_keys(keys_), rng_, answer_most) == self_) {
      return Error{Errc::refused, "the node at " + to_text(was) +
                                      " is running with a copy of this node's data: stop it, or "
                                      "move this node's data directory aside"};
    }
  }
  own_data_ = start.has_data && !kept_.joined;
  founding_format_ = start.format;
  awaited_ = may_found_ ? awaited_by(config_, own_data_) : Bytes{awaits_former_cluster};
  const bool is_to_join = config_.members.size() > 1 || !config_.seeds.empty();
  if (own_data_ && is_to_join && config_.members.size() != 1 && !is_founder(places_.directory))
    return has_data_of_its_own();
  const Incarnation next =
      choose_incarnation(row_.incarnation, start.is_rolled_back, clock_.wall());
  std::this_thread::sleep_for(next.wait);
  row_.incarnation = next.number;
  const auto written = write_cluster_row(places_.directory, row_);  // Before it seals anything.
  if (!written) return written;
  const auto listening = listen();
  if (!listening) return listening;
  thread_ = std::thread([this] {
    begin();
    context_.run();
    door_.reset();
    gossip_.reset();
    peers_.reset();
  });
  return {};
}

Result<void> NodeCluster::listen() {
  const auto own = resolve("cluster_address", config_.address);
  if (!own) return own.error();
  make_peers();
  const auto bound = peers_->listen(*own);
  if (!bound) return bound.error();
  const auto told = config_.advertise ? resolve("cluster_advertise", *config_.advertise) : bound;
  if (!told) return told.error();
  listens_at_ = *bound;
  here_ = *told;
  gossip_.emplace(context_, seal_keys(keys_), [this] { on_gossip(); });
  const auto heard = gossip_->listen(listens_at_);
  if (!heard) return heard.error();
  return config_.multicast ? gossip_->join_lan(listens_at_) : Result<void>{};
}

void NodeCluster::make_peers() {
  peers_ = std::make_unique<cluster::Peers>(
      context_, *this, cluster::PeersSettings{cluster_, self_, row_.incarnation, seal_keys(keys_)},
      rng_.fork());
}

void NodeCluster::begin() {
  if (kept_.joined) finder_.know(*kept_.joined, self_);
  finder_.look_up(stopping_);
  if (stopping_) return;
  if (!finder_.find_here(here_)) {
    log(Severity::warning, "no way to the other nodes",
        {{"remedy", "check that their names resolve, or set cluster_address"}});
    timer_.expires_after(find_again);
    return timer_.async_wait([this](const boost::system::error_code& error) {
      if (!error) begin();
    });
  }
  if (kept_.joined) cluster_ = kept_.joined->cluster;
  const std::size_t places = may_found_ && finder_.is_listed(here_) ? config_.members.size() : 0;
  gossip_->start(cluster_, self_, row_.incarnation, here_, rng_.fork());
  const cluster::Founding::Settings settings{{self_, here_},
                                             config_.name,
                                             digest_of(config_, founding_format_),
                                             static_cast<std::uint16_t>(places),
                                             config_.founds_replicated(),
                                             founding_format_};
  founding_ =
      std::make_unique<cluster::Founding>(settings, std::move(kept_), rng_.fork(), clock_.now());
  if (places == 1 || is_founder(places_.directory)) founding_->found_alone();
  log(Severity::notice, "cluster",
      {{"name", config_.name}, {"node", to_text(self_)}, {"address", to_text(here_)}});
  if (!cluster_.is_nobody()) join(cluster_);
  carry_out();
  if (directory() == nullptr) {
    door_ = std::make_unique<HttpServer>(
        context_, places_.api_socket,
        make_waiting_api({.found = [this] { return found_alone(); },
                          .forget = [this](BytesView number) { return upgrade_without(number); },
                          .seen = [this] { return members(); },
                          .awaited = [this] { return awaited_; }}));
    const auto opened = door_->start();
    if (!opened) log(Severity::warning, "cannot be asked", {{"why", opened.error().text}});
  }
  on_time();
}

std::optional<cluster::Directory> NodeCluster::wait_until_member(
    const std::function<bool()>& gives_up) {
  std::unique_lock lock{mutex_};
  Instant tell_at = clock_.now() + tell_every;
  while (!joined_ && !gives_up()) {
    changed_.wait_for(lock, ask_every);
    if (joined_ || clock_.now() < tell_at) continue;
    tell_at = clock_.now() + tell_every;
    log(Severity::notice, "waiting for the cluster",
        {{"name", config_.name}, {"nodes_seen", facts_.size()}, {"why", awaited_}});
  }
  return joined_;
}

// ---- while it belongs to none ------------------------------------------------------------------

Result<std::string> NodeCluster::found_alone() {
  if (!may_found_) return Error{Errc::busy, awaited_};
  if (config_.members.size() > 1) {
    return Error{Errc::busy,
                 awaited_ + ". To create a cluster with only this node, remove cluster_members"};
  }
  const bool is_joining = gossip_->membership().cluster_heard() || !cluster_.is_nobody();
  if (is_joining || !founding_->found_alone()) {
    const std::string way =
        own_data_ ? "; a node that has data cannot join it. To keep this node's data, stop the "
                    "nodes that created the other cluster, move their data directories aside, and "
                    "restart this node; to join, move this node's data directory aside"
                  : ", which this node is joining";
    return Error{Errc::busy, "a cluster already exists" + way};
  }
  carry_out();
  return config_.name;
}

// ---- while its cluster is outdated -------------------------------------------------------------

void NodeCluster::note_awaited_members() {
  if (!founding_->awaits_upgrade()) return;
  std::string nodes;
  for (const MemberNumber each : founding_->awaited_members())
    nodes.append(nodes.empty() ? "node " : ", node ").append(std::to_string(each));
  std::string awaited =
      "the cluster has format version " + std::to_string(founding_->directory()->format_version) +
      ", and starts once all members run this release. Upgrade " + nodes +
      " too, or go back; see upgrades.md. For a node that is lost, run naru nodes --forget NUMBER";
  if (nodes.empty() || awaited == awaited_) return;
  log(Severity::notice, "waiting for the cluster", {{"name", config_.name}, {"why", awaited}});
  const std::lock_guard lock{mutex_};
  awaited_ = std::move(awaited);
}

// Only a running cluster can check what a removal would lose.
Error NodeCluster::upgrade_without(BytesView number) {
  if (!founding_->upgrade_without(parse_number<MemberNumber>(number).value_or(0)))
    return {Errc::unavailable, awaited_};
  asio::post(context_, [this] { carry_out(); });
  return {Errc::unavailable, "the cluster will start without node " + Bytes{number} +
                                 ", which is still a member; repeat this command once it runs"};
}

void NodeCluster::stop() {
  if (!thread_.joinable()) return;
  stopping_ = true;
  asio::post(context_, [this] {
    const auto leave = [](cluster::Membership& membership, Instant now) { membership.leave(now); };
    if (founding_) gossip_->with(leave);
    context_.stop();
  });
  thread_.join();
}

void NodeCluster::set_keys(std::vector<Bytes> keys) {
  asio::post(context_, [this, keys = std::move(keys)] {
    keys_ = keys;
    peers_->set_keys(seal_keys(keys_));
    gossip_->set_keys(seal_keys(keys_));
  });
}

// ---- who is there ------------------------------------------------------------------------------

void NodeCluster::on_gossip() {
  if (!peers_ || !founding_) return;
  const auto& heard = gossip_->membership().cluster_heard();
  if (!founding_->directory() && !own_data_ && heard && *heard != cluster_) {
    asio::post(context_, [this, id = *heard] { join(id); });  // To ask whether it may.
    return;
  }
  for (const cluster::MemberChange& change : gossip_->take_changes()) {
    facts_changed_ = true;
    if (change.before == change.now && !change.restarted) continue;
    const auto& members = gossip_->membership().members();
    const auto found = members.find(change.node);
    if (found == members.end()) continue;  // This node has come into the cluster and asks anew.
    const cluster::DirectoryMember* const known = core_.member(change.node);
    const bool is_lost = known != nullptr && change.now == cluster::MemberState::dead;
    log(is_lost ? Severity::warning : Severity::notice, "member",
        {{"number", known == nullptr ? 0 : known->number},
         {"address", to_text(found->second.row.address)},
         {"node", to_text(change.node)},
         {"state", to_text(change.now)}});
  }
  follow_members();
}

void NodeCluster::follow_members() {
  using cluster::MemberState;
  std::vector<cluster::PeerAddress> wanted;
  for (const auto& [node, each] : gossip_->membership().members()) {
    const MemberState state = each.row.state;
    if (core_.liveness().keeps_links(node, state >= MemberState::dead, state > MemberState::dead)) {
      wanted.push_back({node, each.row.address});
    }
  }
  peers_->want(wanted);
}

// Speaks to the nodes of that cluster from now on; links are made anew.
void NodeCluster::join(const cluster::ClusterId& id) {
  cluster_ = id;
  for (const NodeId& node : core_.control_linked()) founding_->on_peer_gone(node);
  core_.forget_links();
  calls_.lose_all();
  peers_.reset();
  make_peers();
  const auto bound = peers_->listen(listens_at_);
  if (!bound) log(Severity::error, "cannot listen for nodes", {{"why", bound.error().text}});
  gossip_->with([&](cluster::Membership& membership, Instant) { membership.set_cluster(id); });
  tell_seeds();
}

void NodeCluster::tell_seeds() {
  std::vector<Address> seeds = finder_.seeds();
  std::erase(seeds, here_);
  if (gossip_->lan() != nullptr) {
    gossip_->lan()->look_for_interfaces();
    seeds.insert(seeds.begin(), gossip_->lan()->address());
  }
  gossip_->with(
      [&](cluster::Membership& membership, Instant) { membership.set_seeds(std::move(seeds)); });
}

}  // namespace naru::broker
