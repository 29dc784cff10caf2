// cluster/membership/settings.hpp
//
// How often members are probed, how long a suspicion lasts, and how much of everything is kept.
// The constants are those of hashicorp/memberlist for a local network, at twice its speed.
//
// Sans-IO; constants of a Membership. PlantedFault is what a test build gets wrong on purpose, so
// that the simulation can be seen to find it; narud has none.
#pragma once

#include <cstddef>
#include <cstdint>

#include "storage/base/clock.hpp"
#include "storage/base/fault_switch.hpp"

namespace naru::cluster {

enum class PlantedFault : std::uint8_t {
  none,
  answer_for_others,   // Whoever is at an address answers for who was there before.
  bear_accusations,    // A member that is called dead does not contradict.
  end_dialling,        // After some tries nobody dials who is lost.
  endless_rumours,     // What is known is told for ever.
  hide_health,         // That a node does not serve any more stays its secret.
  judge_after_stall,   // Who stood still holds the silence against the others.
  keep_left,           // Who has left is never forgotten.
  speak_to_all,        // Another cluster is taken for one's own.
  take_back_removed,   // A removed node that speaks is a member again.
  verdict_beats_life,  // An old word of death wins against a newer one of life.
};

struct MembershipSettings {
  Duration probe_every{Millis{500}};
  Duration probe_wait{Millis{250}};  // Then others are asked to probe, until probe_every is over.
  std::size_t probes_at_once = 3;
  std::size_t relays = 3;

  Duration news_every{Millis{200}};
  std::size_t news_to = 3;
  double news_repeats = 4.0;  // Times log10 of the members: how often each tells a piece of news.
  Duration sync_every{Seconds{15}};
  Duration sync_again{Seconds{1}};   // After one that brought something new.
  Duration sync_apart{Millis{100}};  // Between two tables that are sent.
  Duration dial_first{Millis{1'000}};
  Duration dial_most{Seconds{8}};

  double suspicion_rounds = 3.0;     // Times log10 of the members, times probe_every.
  double suspicion_alone = 4.0;      // So many times longer while nobody else accuses.
  std::size_t suspicion_others = 2;  // So many others make it the shortest.
  // Who has contradicted in this time is slow rather than dead, and gets twice as long.
  Duration suspicion_slow{Seconds{60}};
  Duration suspicion_linkless{Millis{300}};  // When its link to this node was reset as well.
  unsigned awareness_most = 8;

  std::size_t members_most = 1'024;
  std::size_t left_most = 256;
  std::size_t tombstones_most = 1'024;
  std::size_t seeds_most = 64;
  std::size_t relayed_most = 1'024;
  Duration left_kept{std::chrono::hours{24}};
  Duration tombstone_kept{std::chrono::hours{24 * 7}};  // Longer than a node may be away.
  Duration conflict_after{Seconds{10}};  // Since the start; until then it may be an echo.
  Duration conflict_kept{Seconds{30}};

  FaultSwitch<PlantedFault> planted;
};

}  // namespace naru::cluster
