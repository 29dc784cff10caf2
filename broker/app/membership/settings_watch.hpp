// broker/app/membership/settings_watch.hpp
//
// SettingsWatch compares this node's shared settings with those of the other members. A publish is
// handled by the rules and access files of the node that receives it, so a difference loses data or
// opens the broker without any error. The same response has the member's version and problems.
//
// compare() runs on shard 0, the other functions on any thread. Owned by ClusterMembership.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "broker/app/membership/read_nodes.hpp"
#include "broker/calls/control.hpp"
#include "broker/calls/member_facts.hpp"

namespace naru::broker {

class SettingsWatch {
 public:
  // Call at the start and after each reload.
  void set_own(SettingDigests digests);

  // Asks each linked member for its digests, and logs a difference when it changes.
  awaitable<void> compare(Control* control);
  // Takes a member's reply, which is empty if the call has failed.
  void take_response(std::uint16_t member, const std::optional<ReadNodes::Reply>& answer);

  // Fills in MemberFacts::settings, and the versions and problems.
  void add_to(std::vector<MemberFacts>& members) const;

  // Returns true unless a majority of all members has this node's value of the setting. An
  // unreachable member counts with its last answer.
  bool is_disputed(const std::string& setting, const std::vector<MemberFacts>& members) const;

 private:
  void set_differences(std::uint16_t member, const SettingDigests& theirs);

  mutable std::mutex mutex_;
  SettingDigests own_;
  std::map<std::uint16_t, SettingDigests> theirs_;                 // By member.
  std::map<std::uint16_t, MemberDetails> reported_;                // By member.
  std::map<std::uint16_t, std::vector<std::string>> differences_;  // By member.
  // The datagrams that this node had rejected when it last reached at least half of the members.
  std::uint64_t rejected_before_ = 0;
};

}  // namespace naru::broker
