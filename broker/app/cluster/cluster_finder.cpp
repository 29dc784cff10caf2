#include "broker/app/cluster/cluster_finder.hpp"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include <boost/asio/ip/udp.hpp>
#include <boost/asio/post.hpp>

#include "cluster/net/addresses.hpp"
#include "cluster/net/lan_group.hpp"
#include "cluster/net/name_lookup.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace asio = boost::asio;
using cluster::Address;

ClusterFinder::ClusterFinder(asio::io_context& context, const ClusterConfig& config)
    : context_(context), config_(config) {}

ClusterFinder::~ClusterFinder() {
  asker_.stop();
  asker_.join();
}

std::vector<HostPort> ClusterFinder::names() const {
  std::vector<HostPort> names = config_.seeds;
  names.insert(names.end(), config_.members.begin(), config_.members.end());
  return names;
}

// What a name was before still counts where nothing is heard of it.
void ClusterFinder::hear(const std::string& name, std::optional<Addresses> answer) {
  if (answer) {
    unanswered_.erase(name);
    found_[name] = std::move(*answer);
  } else if (unanswered_.insert(name).second) {
    log(Severity::warning, "no address of a node",
        {{"name", name}, {"remedy", "check that the name resolves; the lookup is retried"}});
  }
}

void ClusterFinder::look_up(const std::atomic<bool>& gives_up) {
  for (const HostPort& each : names()) {
    if (gives_up) return;
    found_[to_string(each)] = {};
    if (known_.empty()) hear(to_string(each), cluster::look_up(each.host, each.port));
  }
}

void ClusterFinder::look_up_again(std::function<void()> found) {
  if (open_ != 0) return;
  for (const HostPort& each : names()) {
    ++open_;
    asio::post(asker_, [this, each, found] {
      auto answer = cluster::look_up(each.host, each.port);
      asio::post(context_, [this, each, found, answer = std::move(answer)] {
        --open_;
        hear(to_string(each), answer);
        if (answer) found();
      });
    });
  }
}

void ClusterFinder::know(const cluster::Directory& directory, const cluster::NodeId& self) {
  known_.clear();
  for (const cluster::DirectoryMember& each : directory.members) {
    if (!each.removed && each.at.node != self) known_.push_back(each.at.address);
  }
}

std::vector<Address> ClusterFinder::seeds() const {
  std::vector<Address> seeds;
  for (const auto& [name, addresses] : found_) {
    seeds.insert(seeds.end(), addresses.begin(), addresses.end());
  }
  std::ranges::copy_if(known_, std::back_inserter(seeds), [&](const Address& each) {
    return std::ranges::find(seeds, each) == seeds.end();
  });
  return seeds;
}

bool ClusterFinder::note_stranger(const Address& address, Instant now) {
  constexpr Seconds lifetime{20};  // A node dials its missing members more often than this.
  if (std::ranges::count(seeds(), address) == 0)
    return !std::exchange(strangers_.has_unlisted, true);
  strangers_.address = to_text(address);
  return std::exchange(strangers_.until, now + lifetime) < now;
}

std::string ClusterFinder::other_cluster(Instant now) const {
  return now < strangers_.until ? strangers_.address : "";
}

bool ClusterFinder::find_here(Address& here) {
  if (!config_.reached_at().host.empty()) return true;
  Addresses others = seeds();
  if (found_.empty()) {  // Then they find this one: on the LAN, or as their seed.
    others.push_back(cluster::address_of(asio::ip::make_address_v4(cluster::lan_group_address),
                                         cluster::lan_group_port));
  }
  std::optional<asio::ip::address> best;
  const bool all_known = !known_.empty() || std::ranges::none_of(found_, [](const auto& each) {
    return each.second.empty();
  });
  for (const Address& each : others) {
    if (!cluster::ip_of(each).is_v4()) continue;
    boost::system::error_code error;
    asio::ip::udp::socket probe{context_};
    probe.connect(cluster::endpoint_of<asio::ip::udp::endpoint>(each), error);
    if (error) continue;
    const auto local = probe.local_endpoint(error).address();
    if (!error && !local.is_unspecified() && (!best || best->is_loopback())) best = local;
  }
  if (!best && found_.empty()) {  // No way leads out of the LAN.
    const auto own = cluster::interface_addresses({});
    if (!own.empty()) best = own.front();
  }
  // A machine knows its own name before the network is up, as 127.0.1.1.
  if (!best || (best->is_loopback() && !all_known)) return false;
  here = cluster::address_of(*best, here.port);
  return true;
}

bool ClusterFinder::is_listed(const Address& here) const {
  return std::ranges::any_of(config_.members, [&](const HostPort& each) {
    const Addresses& addresses = found_.at(to_string(each));
    return each == config_.reached_at() || addresses.empty() ||
           std::ranges::any_of(addresses, [&](const Address& one) {
             return one.port == here.port && (one == here || cluster::ip_of(one).is_loopback());
           });
  });
}

std::uint16_t ClusterFinder::place_in_list(const Address& address) const {
  for (std::size_t i = 0; i < config_.members.size(); ++i) {
    const auto found = found_.find(to_string(config_.members[i]));
    if (found == found_.end()) continue;
    if (std::ranges::find(found->second, address) != found->second.end()) {
      return static_cast<std::uint16_t>(i + 1);
    }
  }
  return 0;
}

}  // namespace naru::broker
