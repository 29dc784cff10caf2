#include "cluster/lanes/directory.hpp"

#include <algorithm>
#include <set>
#include <tuple>

#include "storage/base/check.hpp"

namespace naru::cluster {
namespace {

constexpr std::uint32_t term_most = (1u << 24) - 1;  // What a LanePosition has room for.

// Each start of a lane's leader raises the term of its log, and the directory does not count them.
// An heir skips this many terms, so that session numbers and connection epochs are not used twice.
constexpr std::uint32_t lost_terms = 1u << 16;

// Precedes a format version above the base. An earlier release takes it for a feature level, and
// refuses the directory as too new.
constexpr std::uint8_t format_version_mark = 127;

// How much a lane wants to be on a node (highest random weight). Mixed as in SplitMix64: of
// checksums, two nodes' would differ by the same bits for every lane.
std::uint64_t weight(const NodeId& node, LaneId lane) {
  ByteReader id{{reinterpret_cast<const char*>(node.bytes.data()), node.size}};
  std::uint64_t mixed = lane;
  for (const std::uint64_t half : {id.u64(), id.u64()}) {
    mixed = (mixed ^ half) + 0x9e3779b97f4a7c15;
    mixed = (mixed ^ mixed >> 30) * 0xbf58476d1ce4e5b9;
    mixed = (mixed ^ mixed >> 27) * 0x94d049bb133111eb;
    mixed ^= mixed >> 31;
  }
  return mixed;
}

std::vector<LanePlace> place_lanes(const std::vector<DirectoryMember>& members) {
  const std::size_t least = lane_count / members.size();
  std::size_t extras = lane_count % members.size();  // So many members have one more.
  std::vector<std::size_t> lanes_of(members.size());
  std::vector<LanePlace> places(lane_count);
  for (LaneId lane = 0; lane < lane_count; ++lane) {
    const DirectoryMember* home = nullptr;
    for (const DirectoryMember& member : members) {
      const std::size_t has = lanes_of[member.number - 1u];
      if (has > least || (has == least && extras == 0)) continue;
      if (home == nullptr || weight(member.at.node, lane) > weight(home->at.node, lane)) {
        home = &member;
      }
    }
    NARU_CHECK(home != nullptr);
    if (lanes_of[home->number - 1u]++ == least) --extras;
    places[lane].home = home->number;
  }
  return places;
}

bool has_valid_plan(const Directory& directory) {
  const auto is_valid_list = [&](const std::vector<MemberNumber>& list) {
    const std::set<MemberNumber> distinct{list.begin(), list.end()};
    return !list.empty() && distinct.size() == list.size() && *distinct.begin() != 0 &&
           *distinct.rbegin() <= directory.members.size();
  };
  const auto is_valid_group = [&](const GroupPlan& group) {
    return is_valid_list(group.replicas) && is_valid_list(group.founders) &&
           group.restart.term <= term_most;
  };
  const auto is_valid_role = [](const MemberRole& role) {
    return role.zone.size() <= zone_name_bytes;
  };
  return directory.roles.size() == directory.members.size() &&
         directory.groups.size() == group_count &&
         std::ranges::all_of(directory.groups, is_valid_group) &&
         std::ranges::all_of(directory.roles, is_valid_role);
}

// Whether everything that `before` knows to have happened has happened in `after`.
bool succeeds(const Directory& before, const Directory& after) {
  if (after.members.size() < before.members.size()) return false;
  for (std::size_t i = 0; i < before.members.size(); ++i) {
    const DirectoryMember& then = before.members[i];
    const DirectoryMember& now = after.members[i];
    if (now.at.node != then.at.node || (then.removed && !now.removed)) return false;
  }
  if (after.feature_level < before.feature_level) return false;
  if (after.format_version < before.format_version) return false;
  for (std::size_t lane = 0; lane < lane_count && !after.is_replicated(); ++lane) {
    const LanePlace& then = before.lanes[lane];
    const LanePlace& now = after.lanes[lane];
    if (now.term < then.term || (now.term == then.term && now.home != then.home)) return false;
  }
  return true;
}

}  // namespace

void Directory::versions(Encoder& out) const {
  if (format_version != base_format_version) out(format_version_mark, format_version);
  out(feature_level);
}

void Directory::versions(Decoder& in) {
  format_version = base_format_version;
  in(feature_level);
  if (feature_level != format_version_mark) return;
  in(format_version);
  if (format_version > base_format_version) in(feature_level);  // Otherwise the level is invalid.
}

const DirectoryMember* Directory::find(const NodeId& node) const {
  const auto found =
      std::ranges::find_if(members, [&](const auto& member) { return member.at.node == node; });
  return found == members.end() ? nullptr : &*found;
}

const DirectoryMember* Directory::find(MemberNumber member) const {
  return member == 0 || member > members.size() ? nullptr : &members[member - 1u];
}

Directory create_directory(const ClusterId& cluster, BytesView name, std::vector<NodeAt> first) {
  const auto place = [](const NodeAt& each) { return std::tie(each.address, each.node); };
  std::ranges::sort(first, {}, place);
  Directory directory;
  directory.cluster = cluster;
  directory.name = Bytes{name};
  for (const NodeAt& node : first) {
    const auto number = static_cast<MemberNumber>(directory.members.size() + 1);
    directory.members.push_back({number, node, false});
  }
  NARU_CHECK(!first.empty());
  directory.lanes = place_lanes(directory.members);
  NARU_CHECK(is_valid(directory));
  return directory;
}

bool admit(Directory& directory, const NodeAt& node) {
  const DirectoryMember* const known = directory.find(node.node);
  if (known == nullptr) {
    if (directory.members.size() == members_most) return false;
    const auto number = static_cast<MemberNumber>(directory.members.size() + 1);
    directory.members.push_back({number, node, false});
    if (directory.is_replicated()) directory.roles.emplace_back();
  } else {
    if (known->removed) return false;
    if (known->at == node) return true;
    directory.members[known->number - 1u].at = node;
  }
  ++directory.number;
  return true;
}

bool raise_format(Directory& directory, FormatVersion version,
                  const std::vector<MemberNumber>& supporters) {
  const auto agrees = [&](const DirectoryMember& each) {
    return each.removed || std::ranges::count(supporters, each.number) != 0;
  };
  if (version <= directory.format_version || !std::ranges::all_of(directory.members, agrees))
    return false;
  directory.format_version = version;
  ++directory.number;
  return true;
}

void skip_numbers(Directory& directory) { directory.number += 1'000'000; }

bool remove_member(Directory& directory, MemberNumber member) {
  const DirectoryMember* const known = directory.find(member);
  if (known == nullptr || known->removed) return false;
  if (std::ranges::count(directory.lanes, member, &LanePlace::home) != 0) return false;
  directory.members[member - 1u].removed = true;
  ++directory.number;
  return true;
}

bool move_lane(Directory& directory, LaneId lane, MemberNumber to, std::uint32_t closed) {
  NARU_CHECK(lane < lane_count);
  LanePlace& place = directory.lanes[lane];
  const DirectoryMember* const member = directory.find(to);
  const std::uint32_t last = std::max(place.term, closed);
  if (member == nullptr || member->removed || place.home == to || last >= term_most) return false;
  place.term = last + 1;
  place.home = to;
  ++directory.number;
  return true;
}

bool was_inherited(const LanePlace& lane) { return lane.term > lost_terms; }

bool inherit_lane(Directory& directory, LaneId lane, MemberNumber heir) {
  const std::uint32_t term = directory.lanes[lane].term;
  return move_lane(directory, lane, heir, term < term_most / 4 ? term + lost_terms : term);
}

bool give_up_member(Directory& directory, MemberNumber member,
                    const std::vector<MemberNumber>& heirs) {
  Directory next = directory;
  const auto lanes_of = [&](MemberNumber heir) {
    return std::ranges::count(next.lanes, heir, &LanePlace::home);
  };
  for (LaneId lane = 0; lane < lane_count; ++lane) {
    const LanePlace& place = next.lanes[lane];
    if (place.home != member) continue;
    const auto heir = std::ranges::min_element(heirs, {}, lanes_of);
    if (heir == heirs.end() || !inherit_lane(next, lane, *heir)) return false;
  }
  if (!remove_member(next, member)) return false;
  directory = std::move(next);
  return true;
}

Succession compare(const Directory& ours, const Directory& theirs) {
  if (ours.cluster != theirs.cluster) return Succession::foreign;
  if (ours == theirs) return Succession::same;
  if (ours.version() == theirs.version()) return Succession::forked;
  if (ours.version() < theirs.version()) {
    return succeeds(ours, theirs) ? Succession::newer : Succession::forked;
  }
  return succeeds(theirs, ours) ? Succession::older : Succession::forked;
}

ClaimStanding judge(const Directory& directory, const LaneClaim& claim) {
  if (claim.lane >= lane_count || claim.home == 0) return ClaimStanding::unfounded;
  const LanePlace& place = directory.lanes[claim.lane];
  if (claim.term > place.term) return ClaimStanding::ahead;
  if (claim.term < place.term) return ClaimStanding::stale;
  return claim.home == place.home ? ClaimStanding::confirmed : ClaimStanding::unfounded;
}

bool is_valid(const Directory& directory) {
  const std::size_t members = directory.members.size();
  if (directory.feature_level == 0 || directory.feature_level > feature_level_max) return false;
  if (directory.format_version > format_version_max) return false;
  if (directory.cluster.is_nobody() || directory.number == 0) return false;
  if (directory.name.size() > cluster_name_bytes || members == 0 || members > members_most ||
      directory.lanes.size() != lane_count) {
    return false;
  }
  if (directory.is_replicated() && !has_valid_plan(directory)) return false;
  std::set<NodeId> nodes;
  for (std::size_t i = 0; i < members; ++i) {
    const DirectoryMember& member = directory.members[i];
    if (member.number != i + 1 || member.at.node.is_nobody()) return false;
    if (!nodes.insert(member.at.node).second || member.name.size() > node_name_bytes) return false;
  }
  return std::ranges::all_of(directory.lanes, [&](const LanePlace& place) {
    const DirectoryMember* const home = directory.find(place.home);
    return place.term > 0 && place.term <= term_most && place.replicas == 1 && home != nullptr &&
           !home->removed;
  });
}

Bytes encode_directory(const Directory& directory) {
  Bytes bytes;
  encode_fields(directory, bytes);
  return bytes;
}

bool decode_directory(BytesView bytes, Directory& directory) {
  return decode_fields(bytes, directory) && is_valid(directory);
}

}  // namespace naru::cluster
