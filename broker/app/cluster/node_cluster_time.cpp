// NodeCluster's part that looks around: who is silent, who is missing, and what an operator sees.

#include <algorithm>
#include <set>
#include <utility>

#include <boost/asio/post.hpp>

#include "broker/app/cluster/node_cluster.hpp"
#include "broker/app/cluster/node_replication.hpp"
#include "cluster/net/addresses.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace asio = boost::asio;
using cluster::LinkClass, cluster::NodeId;

namespace {

constexpr Duration look_every = Millis{100};
constexpr Seconds look_around_every{10};
constexpr Seconds health_every{1};
constexpr Seconds ask_again{1};
constexpr Millis silence_most{3'000};  // Of a peer; the lease is half of that.
constexpr Seconds absence_most{10};    // Of one that others may still reach.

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
  if (now >= due_.follow) follow_members();
  follow_links(now);
  miss_unlinked(now);
  calls_.on_time(now);
  ask_for_unheard(now);
  if (states_ && moves_) moves_->on_time();
  if (replication_ != nullptr) replication_->tick();
  if (host_ != nullptr && now >= due_.health) {
    due_.health = now + health_every;
    const std::uint32_t before = gossip_->membership().own().health.number;
    gossip_->with(
        [&](cluster::Membership& membership, Instant) { membership.set_health(host_->health()); });
    facts_changed_ = facts_changed_ || gossip_->membership().own().health.number != before;
  }
  if (host_ != nullptr) {
    const std::lock_guard lock{mutex_};
    put_news();
  }
  if (std::exchange(facts_changed_, false)) note_facts();
  timer_.expires_after(look_every);
  timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error) on_time();
  });
}

// What waits goes on, and who is silent is doubted, then given up.
void NodeCluster::follow_links(Instant now) {
  if (traffic_.go_on()) tell_on();
  for (const NodeId& node : std::set{open_}) {
    traffic_.time_link(node, now);
    if (*traffic_.unreadable(node)) peers_->refuse(node);
  }
  if (traffic_.slow() != slow_ && states_) use_view();
  Instant good_until = Instant::never();  // Who is quiet already is in the shards' view.
  for (const NodeId& node : std::set{open_}) follow_service(node);
  for (const auto& [node, trusted_until] : std::map{greeted_}) {
    const Instant leased = std::max(peers_->leased_until(node), trusted_until);
    const bool is_quiet = now > leased;
    if (!is_quiet) good_until = std::min(good_until, leased);
    const cluster::DirectoryMember* const known = member(node);
    if (is_quiet && now > std::max(leased + silence_most / 2, peers_->peer_leased_until(node))) {
      peers_->give_up(node);
    } else if (known != nullptr && states_ && is_quiet != quiet_.contains(node)) {
      is_quiet ? quiet_.insert(node), void() : void(quiet_.erase(node));
      states_->quiet(known->number, is_quiet);
      use_view();
    }
  }
  // For longer not before every shard knows who is lost or quiet.
  if (views_open_ == 0 || good_until < routes_.good_until()) routes_.set_good_until(good_until);
}

// Dead, though nobody says so: it has not come since this node is up, or lives on the far side of a
// broken network. This side goes on without it.
void NodeCluster::miss_unlinked(Instant now) {
  if (!states_) return;
  for (const cluster::DirectoryMember& each : founding_->directory()->members) {
    const bool is_there = each.removed || each.at.node == self_ || open_.contains(each.at.node);
    if (is_there) {
      unlinked_.erase(each.number);
      continue;
    }
    const Instant since = unlinked_.try_emplace(each.number, now).first->second;
    if (now - since < absence_most || states_->is_dead(each.number)) continue;
    log(Severity::warning, "member out of reach",
        {{"number", each.number}, {"address", to_text(each.at.address)}});
    states_->died(each.number);
    use_view();
  }
}

void NodeCluster::look_around() {
  if (host_ != nullptr) {
    const std::lock_guard lock{mutex_};
    put_news(true);
  }
  facts_changed_ = true;  // Who has left is forgotten one day, and nobody tells of that.
  finder_.look_up_again([this] { tell_seeds(); });
  tell_seeds();
  std::optional<cluster::Address> stranger;
  gossip_->with([&](cluster::Membership& members, Instant) { stranger = members.take_stranger(); });
  if (stranger) {
    log(Severity::warning, "another cluster has the same key",
        {{"address", to_text(*stranger)},
         {"remedy",
          "to merge the clusters, give the nodes of one an empty persistence_location; otherwise "
          "give one of them a different key"}});
  }
  const auto& conflict = gossip_->membership().conflict();
  if (!conflict) return;
  log(Severity::error, "another process has this node's data",
      {{"address", to_text(conflict->other)},
       {"remedy", "stop one of the two, and give it an empty persistence_location"}});
}

// What the lanes of a dead member want, whoever has heard it is asked.
void NodeCluster::ask_for_unheard(Instant now) {
  const MemberNumber of = states_ ? states_->unheard() : MemberNumber{0};
  if (of == 0 || now < due_.ask || open_.empty()) return;
  due_.ask = now + ask_again;
  asked_ = *std::next(open_.begin(), static_cast<std::ptrdiff_t>(rng_.below(open_.size())));
  traffic_.send(asked_, encode_mail(mail::RoutesAsk{of}));
}

void NodeCluster::hear_of(const NodeId& from, const mail::RoutesOf& routes) {
  if (from != asked_ || routes.of != states_->unheard() || routes.news.empty()) return;
  due_.ask = clock_.now() + ask_again;  // There is more.
  hear(routes.of, routes.news);
  if (routes.news.back().kind != RouteNews::Kind::all_told) return;
  log(Severity::notice, "dead member known", {{"number", routes.of}, {"by", to_text(from)}});
  states_->heard_of(routes.of);
  use_view();
}

// ---- for operators -----------------------------------------------------------------------------

void NodeCluster::note_facts() {
  std::vector<MemberFacts> facts;
  const auto& directory = founding_->directory();
  const auto& members = gossip_->membership().members();
  if (directory) {
    for (const cluster::DirectoryMember& each : directory->members) {
      if (each.removed) continue;
      MemberFacts& one = facts.emplace_back();
      one.number = each.number;
      one.node = to_text(each.at.node);
      one.address = to_text(each.at.address);
      one.state = each.at.node == self_ ? "self" : "unknown";
      one.linked = greeted_.contains(each.at.node);  // Who hangs is of no use.
      if (states_ && states_->is_dead(each.number)) one.state = "dead";
      one.unheard = states_ && states_->unheard() == each.number;
      for (LaneId lane = 0; lane < directory->lanes.size(); ++lane) {
        const MemberNumber leader =
            replication_ != nullptr ? states_->homes()[lane] : directory->lanes[lane].home;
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
        one.wrong_routes = routes_.wrong_sums();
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
