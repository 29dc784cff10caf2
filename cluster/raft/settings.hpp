// cluster/raft/settings.hpp
//
// The timeouts and limits of a Raft group. Safety depends on none of them.
#pragma once

#include <cstddef>
#include <cstdint>

#include "cluster/raft/messages.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/fault_switch.hpp"

namespace naru::cluster::raft {

// Faults that a test plants to prove that its checkers find them.
enum class Fault : std::uint8_t {
  none,
  ack_before_sync,       // A follower acknowledges entries that are not on its disk yet.
  vote_before_sync,      // A vote is sent before it is on disk.
  vote_for_any_log,      // A voter does not compare logs.
  commit_older_term,     // Replicas of an earlier term's entry are counted.
  commit_unverified,     // A follower commits entries that it has not matched with the leader.
  count_replaced_sync,   // A sync counts for the entries that have replaced the synced ones.
  commit_alone,          // The leader's own sync commits an entry.
  forget_last_position,  // An erased replica votes as if its log had always been empty.
  trust_restored,        // The vote of a restored replica counts like any other.
  hide_refusing_term,    // A refused pre-vote does not carry the refuser's term.
  count_restored_ack,    // The acknowledgement of a restored replica counts like any other.
};

struct Settings {
  Node self = 0;
  Duration heartbeat = Millis{100};
  // A follower campaigns, and a leader steps down, after this long without contact.
  Duration election_timeout = Millis{1'500};
  Duration rank_delay = Millis{100};     // Added to the timeout for each rank; see set_rank().
  std::size_t append_bytes = 256 << 10;  // Of one Append. A larger entry goes alone.
  std::size_t window_bytes = 1 << 20;    // Sent to one follower and not synced there.
  FaultSwitch<Fault> planted;
};

}  // namespace naru::cluster::raft
