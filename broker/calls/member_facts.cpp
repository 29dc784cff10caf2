#include "broker/calls/member_facts.hpp"

#include <algorithm>
#include <array>

#include "cluster/lanes/directory.hpp"

namespace naru::broker {

namespace {

using T = MemberTally;
using enum MetricKind;
constexpr std::string_view members_help =
    "Cluster members, by their state as seen from this node; all 0 without a cluster.";

constexpr std::string_view refused_help =
    "Traffic rejected on the cluster ports: wrong key, forged, replayed or malformed.";

constexpr auto member_table = std::to_array<MetricRow<MemberTally>>({
    {&T::alive, "naru_members", gauge, members_help, {"state", "alive"}},
    {&T::suspect, "naru_members", gauge, members_help, {"state", "suspect"}},
    {&T::dead, "naru_members", gauge, members_help, {"state", "dead"}},
    {&T::left, "naru_members", gauge, members_help, {"state", "left"}},
    {&T::unknown, "naru_members", gauge, members_help, {"state", "unknown"}},
    {&T::refused_datagrams,
     "naru_peers_refused_total",
     counter,
     refused_help,
     {"kind", "datagram"}},
    {&T::refused_links, "naru_peers_refused_total", counter, refused_help, {"kind", "link"}},
    {&T::wrong_routes,
     "naru_routes_repaired_total",
     counter,
     "Times this node's routes for a peer differed from the peer's subscriptions and were fetched "
     "again. This indicates a bug in Naru; please report it.",
     {}},
    {&T::clock_offset,
     "naru_clock_offset_milliseconds",
     gauge,
     "How far this node's system clock is from the time of its cluster, in either direction.",
     {}},
    {&T::clock_offset_s,
     "naru_clock_offset_seconds",
     gauge,
     "naru_clock_offset_milliseconds, rounded to whole seconds.",
     {}},
    {&T::differing_settings,
     "naru_settings_differing",
     gauge,
     "Rules, streams, sinks, access files and command_prefix that differ between this node and a "
     "linked member, summed over the members. naru status names them.",
     {}},
});

std::string lanes_of(const MemberFacts& member) {
  return "the sessions, streams and commands of its " + std::to_string(member.lanes.size()) +
         (member.lanes.size() == 1 ? " lane" : " lanes");
}

// Empty where all is well.
std::string problem_of(const std::vector<MemberFacts>& members, const MemberFacts& member) {
  const bool is_gone = member.state == "dead" || member.state == "left";
  if (member.state == "self" || (member.linked && !is_gone)) return {};
  std::string text = member_label(member) + " ";
  if (is_gone) {
    text += member.state == "dead" ? "is dead" : "has left";
    if (member.unheard) {
      text += ", and no running node knows its subscriptions: QoS 1 and 2 publishes wait for it";
    } else if (!member.lanes.empty()) {
      text += ": " + lanes_of(member) + " wait for it";
    }
    return text + ". Start it; if it is permanently lost: naru nodes --forget " +
           member_argument(members, member.number);
  }
  // Who wants a message there cannot be known.
  text += member.state == "unknown" ? "has not been seen since this node started"
                                    : "has no link to this node";
  const auto goes_on_without_it = [](const MemberFacts& each) {
    return each.feature_level >= cluster::replicated_level && !each.details.is_paused;
  };
  if (std::ranges::any_of(members, goes_on_without_it)) return text;
  text += ": QoS 1 and 2 publishes on this node wait for it";
  return member.lanes.empty() ? text : text + ", as do " + lanes_of(member);
}

auto count_members(const std::vector<MemberFacts>& members) {
  const auto all = std::ranges::count_if(
      members, [](const MemberFacts& each) { return each.number != 0 && each.state != "left"; });
  const auto seen = std::ranges::count_if(members, &MemberFacts::is_reachable);
  return std::pair{seen, all};
}

}  // namespace

std::string member_label(const MemberFacts& member) {
  const std::string& name = member.details.name;
  return "node " + std::to_string(member.number) + " (" + (name.empty() ? "" : name + ", ") +
         member.address + ")";
}

std::string member_label(const std::vector<MemberFacts>& members, std::uint16_t number) {
  const auto member = std::ranges::find(members, number, &MemberFacts::number);
  return member == members.end() ? "node " + std::to_string(number) : member_label(*member);
}

std::string member_argument(const std::vector<MemberFacts>& members, std::uint16_t number) {
  const auto member = std::ranges::find(members, number, &MemberFacts::number);
  if (member == members.end()) return std::to_string(number);
  const std::string& name = member->details.name;
  const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
  const auto is_plain = [&](char c) {
    return is_letter(c) || (c >= '0' && c <= '9') || c == '-' || c == '_' || c == '.';
  };
  const auto has_name = [&](const MemberFacts& each) { return each.details.name == name; };
  const bool is_usable = !name.empty() && is_letter(name.front()) &&
                         std::ranges::all_of(name, is_plain) &&
                         std::ranges::count_if(members, has_name) == 1;
  return is_usable ? name : std::to_string(number);
}

std::vector<std::string> setting_differences(const SettingDigests& own,
                                             const SettingDigests& theirs) {
  std::vector<std::string> differences;
  for (const auto& [name, digest] : own) {
    const auto found = theirs.find(name);
    if (found == theirs.end()) {
      differences.push_back(name + " (only on this node)");
    } else if (found->second != digest) {
      differences.push_back(name);
    }
  }
  for (const auto& [name, digest] : theirs) {
    if (!own.contains(name)) differences.push_back(name + " (missing on this node)");
  }
  std::ranges::sort(differences);
  return differences;
}

std::string differences_text(const std::vector<std::string>& differences) {
  std::string text;
  for (const std::string& each : differences) text.append(text.empty() ? "" : ", ").append(each);
  return text;
}

bool is_in_minority(const std::vector<MemberFacts>& members) {
  const auto [seen, all] = count_members(members);
  return 2 * seen < all;
}

std::string key_problem(const std::vector<MemberFacts>& members) {
  const auto has_other_key = [](const MemberFacts& each) { return each.settings.has_other_key; };
  if (std::ranges::none_of(members, has_other_key)) return {};
  return "this node cannot decrypt the gossip of the other members; give all nodes the same "
         "cluster_key_file and reload";
}

std::string other_cluster_problem(const std::string& address) {
  return "there are two clusters: the node at " + address +
         " belongs to another one with the same key. This happens when emptied nodes start without "
         "a member that has the data. Delete nothing; naru status on each side shows which one has "
         "your sessions. Stop the nodes of the other side, and move their data directories aside. "
         "On the side that you keep, remove the members that naru nodes lists as missing. Then "
         "start the stopped nodes";
}

std::vector<std::string> member_problems(const std::vector<MemberFacts>& members,
                                         bool is_starting) {
  std::vector<std::string> problems;
  if (std::string problem = key_problem(members); !problem.empty()) {
    problems.push_back(std::move(problem));
  }
  const auto [seen, all] = count_members(members);
  for (const MemberFacts& member : members) {
    if (member.number == 0) continue;  // Nothing waits for it.
    if (!member.details.other_cluster.empty())
      problems.insert(problems.begin(), other_cluster_problem(member.details.other_cluster));
    for (const std::string& each : member.details.problems)
      problems.push_back("on " + member_label(member) + ": " + each);
    const auto has_its_name = [&](const MemberFacts& other) {
      return other.number < member.number && other.details.name == member.details.name &&
             other.is_reachable();
    };
    if (!member.details.name.empty() && std::ranges::any_of(members, has_its_name)) {
      problems.push_back(member_label(member) +
                         " has the cluster_node_name of another member; give each node its own");
    }
    if (!member.settings.differences.empty()) {
      problems.push_back(member_label(member) +
                         " has other settings: " + differences_text(member.settings.differences) +
                         ". Each node applies its own; make them the same on all nodes");
    }
    std::string problem = problem_of(members, member);
    if (problem.empty() || is_starting) continue;
    if (2 * seen < all) {
      problem += ". This node reaches " + std::to_string(seen) + " of " + std::to_string(all) +
                 ", so it may be on the minority side of a network partition";
    }
    problems.push_back(std::move(problem));
  }
  return problems;
}

std::span<const MetricRow<MemberTally>> member_rows() { return member_table; }

MemberTally tally_members(const std::vector<MemberFacts>& members) {
  MemberTally tally;
  for (const MemberFacts& member : members) {
    const std::string_view state =
        member.state == "self" ? std::string_view{"alive"} : member.state;
    tally.refused_datagrams += member.refused_datagrams;
    tally.refused_links += member.refused_links;
    tally.wrong_routes += member.details.wrong_routes;
    if (member.state == "self")
      tally.clock_offset =
          static_cast<std::uint64_t>(std::abs(member.details.clock_offset.value_or(0)));
    tally.clock_offset_s = (tally.clock_offset + 500) / 1'000;
    tally.differing_settings += member.settings.differences.size();
    for (const auto& row : member_table) {
      if (row.label.value == state) ++(tally.*row.member);
    }
  }
  return tally;
}

}  // namespace naru::broker
