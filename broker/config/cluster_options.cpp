// The table of the cluster's options, and what only several of them show to be wrong.

#include <arpa/inet.h>

#include <algorithm>
#include <set>
#include <utility>

#include "broker/config/cluster_config.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/take_until.hpp"
#include "cluster/lanes/directory.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t host_name_bytes = 253;  // RFC 1035, 2.3.4, without what DNS adds.
constexpr std::string_view every_address = "0.0.0.0";

// In the one way in which the system writes it; empty: it is no address of this family.
std::string canonical(int family, const std::string& text) {
  in6_addr address{};  // Large enough for both.
  char written[INET6_ADDRSTRLEN] = {};
  if (::inet_pton(family, text.c_str(), &address) != 1) return {};
  return ::inet_ntop(family, &address, written, sizeof written);
}

// In lower case; empty: it is none. One that ends in a number would be a mistyped IPv4 address.
std::string host_name(std::string text) {
  text = ascii_lower(text);
  constexpr std::string_view digits = "0123456789";
  constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyz0123456789-_.";
  const std::string_view last = std::string_view{text}.substr(text.rfind('.') + 1);
  const bool good = text.size() <= host_name_bytes && text.find_first_of("-.") != 0 &&
                    text.find_first_not_of(allowed) == text.npos && text.find("..") == text.npos &&
                    (last.empty() || last.find_first_not_of(digits) != last.npos);
  return good ? text : std::string{};
}

// Written alike where it is the same, so that one node is not taken for two.
std::optional<HostPort> parse_node(std::string_view word) {
  auto one = parse_host_port(word, cluster_port);
  if (!one) return std::nullopt;
  const bool in_brackets = word.starts_with('[');
  std::string host = canonical(in_brackets ? AF_INET6 : AF_INET, one->host);
  if (host.empty() && !in_brackets) host = host_name(one->host);
  if (host.empty()) return std::nullopt;
  if (host == "::") return std::nullopt;  // IPv4 alone is asked for the way to the others.
  one->host = host == every_address ? std::string{} : host;
  return one;
}

// One that others can be called at.
std::optional<HostPort> parse_other(std::string_view word) {
  auto one = parse_node(word);
  return one && !one->host.empty() && one->port != 0 ? one : std::nullopt;
}

OptionRow<ClusterConfig> own_address(OptionSpec spec) {
  return {spec,
          [](ClusterConfig& target, const OptionValue& value) {
            if (auto one = parse_node(std::get<std::string>(value))) target.address = *one;
          },
          [](const ClusterConfig& target) {
            return std::vector<OptionValue>{to_string(target.address)};
          }};
}

OptionRow<ClusterConfig> advertised_address(OptionSpec spec) {
  return {spec,
          [](ClusterConfig& target, const OptionValue& value) {
            target.advertise = parse_other(std::get<std::string>(value));
          },
          [](const ClusterConfig& target) {
            std::vector<OptionValue> values;
            if (target.advertise) values.emplace_back(to_string(*target.advertise));
            return values;
          }};
}

template <auto list>
OptionRow<ClusterConfig> addresses(OptionSpec spec) {
  return {spec,
          [](ClusterConfig& target, const OptionValue& value) {
            for (std::string_view rest = trim(std::get<std::string>(value)); !rest.empty();) {
              if (auto one = parse_other(take_word(rest)))
                (target.*list).push_back(std::move(*one));
            }
          },
          [](const ClusterConfig& target) {
            std::vector<OptionValue> values;
            for (const HostPort& one : target.*list) values.emplace_back(to_string(one));
            return values;
          }};
}

std::string fault_of_list(const std::vector<HostPort>& list) {
  if (list.size() > cluster::members_most) {
    return "has more than " + std::to_string(cluster::members_most) +
           " addresses, the maximum cluster size: list only a few stable nodes";
  }
  std::set<std::string> seen;
  for (const HostPort& one : list) {
    if (!seen.insert(to_string(one)).second) {
      return "has " + to_string(one) + " twice: remove one, or correct it";
    }
  }
  return {};
}

}  // namespace

std::string to_string(const HostPort& node) {
  const bool is_v6 = node.host.find(':') != node.host.npos;
  std::string host = is_v6 ? "[" + node.host + "]" : node.host;
  if (host.empty()) host = every_address;
  return host + ":" + std::to_string(node.port);
}

// clang-format off
const std::vector<OptionRow<ClusterConfig>>& cluster_options() {
  using C = ClusterConfig;
  static const std::vector<OptionRow<ClusterConfig>> rows = {
    own_address({.key = "cluster_address", .default_text = "0.0.0.0:7883", .help = "HOST[:PORT] on which this node listens for other nodes, on TCP and UDP, and which it advertises. Put IPv6 addresses in brackets. 0.0.0.0 means every IPv4 address; port 0 picks a free port."}),
    advertised_address({.key = "cluster_advertise", .help = "HOST[:PORT] to advertise instead of cluster_address (default port 7883). Use it behind NAT or a published container port; forward both TCP and UDP."}),
    addresses<&C::seeds>({.key = "cluster_seeds", .repeats = true, .help = "Space-separated HOST[:PORT] of other nodes through which this node finds the cluster (default port 7883). Seeds are resolved and contacted repeatedly while the node runs; one name can resolve to many nodes. A name that starts with an underscore is looked up as SRV records, which supply the ports, as in _cluster._tcp.naru.default.svc.cluster.local."}),
    addresses<&C::members>({.key = "cluster_members", .repeats = true, .help = "HOST[:PORT] of the initial nodes of a new cluster, including this one. Use the same list on each. The cluster is created once a majority of them are running. They also act as seeds."}),
    option<&C::multicast>({.key = "cluster_multicast", .type = OptionType::boolean, .default_text = "false", .help = "Discover nodes on the same LAN without cluster_seeds, by multicast to 239.255.78.82 port 7884. The datagrams are encrypted and authenticated with the cluster key. Requires an IPv4 address."}),
    option<&C::key_file>({.key = "cluster_key_file", .reloadable = true, .help = "File with the key that all nodes share: 64 hexadecimal digits, from 'openssl rand -hex 32'. With two lines, the first key is used and both are accepted. To rotate the key without downtime, give every node old and new, then new and old, then only new, and reload after each step."}),
    option<&C::spool>({.key = "cluster_spool", .type = OptionType::bytes, .default_text = "256M", .max = 1024ll << 30, .help = "Maximum size of the publishes that this node spools, on disk and in memory, for unreachable nodes. Beyond it, publishes are rejected as on a full disk. 0 disables spooling. A replicated cluster acknowledges nothing from a spool; there it limits the publishes that wait in memory for a lane's next leader."}),
    option<&C::replicas>({.key = "cluster_replicas", .type = OptionType::integer, .default_text = "0", .max = 3, .help = "Copies of each lane in a new cluster: 1 or 3. 0 means 3. With 3, a message is acknowledged when two nodes have synced it, and the cluster survives the loss of any node. Use the same value on all cluster_members. An existing unreplicated cluster stays so until 'naru cluster upgrade', and has a warning unless this is 1."}),
    option<&C::batch_interval>({.key = "cluster_batch_interval", .type = OptionType::duration, .default_text = "20ms", .max = 1000, .help = "How long the telemetry of many devices is batched before a replicated cluster stores it, or commit_interval if that is longer. A longer interval saves CPU and syncs, and delays PUBACKs. Commands, queued messages and a client that publishes again within 50 ms do not wait. Use the same value on all nodes; 0 turns it off."}),
    option<&C::node_name>({.key = "cluster_node_name", .help = "Stable name of this node, unique in the cluster; at most 64 bytes. A node that joins a replicated cluster replaces the unreachable member with its name. A member without a name is identified by its address."}),
    option<&C::zone>({.key = "cluster_zone", .help = "Failure domain of this node, such as a rack or an availability zone; at most 64 bytes. A replicated cluster puts the copies of a lane into different zones where it can."}),
    option<&C::witness>({.key = "cluster_witness", .type = OptionType::boolean, .default_text = "false", .help = "Make this node a witness of a replicated cluster. It votes and stores recent log entries, but holds no sessions or streams and accepts no clients. Two nodes and a witness survive the loss of any one of them."}),
    option<&C::replace_after>({.key = "cluster_replace_after", .type = OptionType::duration, .default_text = "10m", .min = 1'000, .help = "Time after which a replicated cluster copies the lanes of an unreachable node to the other nodes."}),
  };
  return rows;
}
// clang-format on

std::vector<ConfigFault> faults_of(const ClusterConfig& cluster) {
  std::vector<ConfigFault> faults;
  if (cluster.key_file.empty()) {
    faults.push_back({"cluster",
                      "cluster needs a cluster_key_file: generate one with 'openssl rand -hex 32 > "
                      "FILE' and copy it to every node"});
  }
  if (cluster.multicast && cluster.address.host.find(':') != std::string::npos) {
    faults.push_back({"cluster_multicast",
                      "cluster_multicast needs an IPv4 address as cluster_address; with IPv6, name "
                      "a node in cluster_seeds"});
  }
  if (cluster.replicas == 2) {
    faults.push_back({"cluster_replicas",
                      "cluster_replicas must be 1 or 3: two copies stop when either node does. For "
                      "two nodes, use 3 and add a third with cluster_witness true"});
  }
  if (cluster.witness && cluster.replicas == 1) {
    faults.push_back({"cluster_witness",
                      "cluster_witness needs a replicated cluster; remove cluster_replicas 1"});
  }
  if (cluster.zone.size() > cluster::zone_name_bytes) {
    faults.push_back({"cluster_zone", "cluster_zone is longer than 64 bytes; shorten it"});
  }
  if (cluster.node_name.size() > cluster::node_name_bytes) {
    faults.push_back(
        {"cluster_node_name", "cluster_node_name is longer than 64 bytes; shorten it"});
  }
  const std::pair<const char*, const std::vector<HostPort>*> lists[] = {
      {"cluster_seeds", &cluster.seeds}, {"cluster_members", &cluster.members}};
  for (const auto& [key, list] : lists) {
    const std::string fault = fault_of_list(*list);
    if (!fault.empty()) faults.push_back({key, std::string{key} + " " + fault});
  }
  return faults;
}

std::string fault_of_cluster_text(std::string_view key, std::string_view text) {
  std::string wrong;
  if (key == "cluster_address" && !parse_node(text)) wrong = text;
  if (key == "cluster_advertise" && !parse_other(text)) wrong = text;
  if (key == "cluster_seeds" || key == "cluster_members") {
    for (text = trim(text); wrong.empty() && !text.empty();) {
      if (const std::string_view word = take_word(text); !parse_other(word)) wrong = word;
    }
  }
  if (wrong.empty()) return {};
  return "'" + wrong +
         "' is not a valid node address; expected a host name, an IPv4 address or an IPv6 address "
         "in brackets, followed by :PORT unless the port is 7883";
}

}  // namespace naru::broker
