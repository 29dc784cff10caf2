// broker/session/peer/cluster_clock.hpp
//
// ClusterClock makes a member's time independent of its own system clock. The members probe each
// other's clocks, and all use the median of the most trustworthy ones as their wall time. A member
// that returns also learns from a peer's store time how long it was away.
//
// A clock is kept as its base: its time less this node's monotonic time. A probe bounds a peer's
// base by the round trip, so a delay widens the estimate but cannot falsify it.
//
// No IO. Used on one thread at a time. Bounded by the members.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "broker/session/context/cluster_view.hpp"
#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/fault_switch.hpp"

namespace naru::broker {

enum class PlantedFault : std::uint8_t;

// Of a system clock, in ascending order.
enum class ClockTrust : std::uint8_t { doubted, unknown, synchronized };

// A node's own clocks at one moment.
struct ClockReading {
  Instant now;
  WallMillis system = 0;
  StoreMillis store = 0;  // Without ClusterClock::missed().
  ClockTrust trust = ClockTrust::unknown;
  bool holds_commands = false;
};

class ClusterClock {
 public:
  // By member: how far its store time is ahead of this node's, in milliseconds.
  using Leads = std::map<MemberNumber, std::int64_t>;

  // `leads` are those of the last run. Without them, no absence is counted.
  ClusterClock(MemberNumber self, Leads leads, FaultSwitch<PlantedFault> planted = {})
      : self_(self), leads_(std::move(leads)), planted_(planted) {}

  // Probes and their replies travel on the control link.
  static bool is_probe(BytesView message);
  // Call several times a second. Returns a probe for all peers, or nothing.
  Bytes tick(const ClockReading& own);
  // Returns the reply, or nothing. A malformed message is ignored.
  Bytes receive(MemberNumber from, BytesView message, const ClockReading& own);

  // Returns false from the start until a peer has replied. The node must serve nothing meanwhile,
  // since both of its times may jump.
  bool is_settled() const { return is_settled_; }
  // Goes on without a peer. The absence is then not counted later.
  void settle_alone() { is_settled_ = true; }
  // The base of the cluster's time. Returns nothing while the system clock is all there is.
  std::optional<std::int64_t> base() const { return base_; }
  static WallMillis wall(std::optional<std::int64_t> base, Instant now, WallMillis system);
  // The store time that has passed on the peers during this node's absence, and not here.
  StoreMillis missed() const { return missed_; }
  // Returns true once a peer whose clock is not doubted has replied.
  bool is_confirmed() const { return is_confirmed_; }
  bool peers_hold_commands() const;
  const Leads& leads() const { return leads_; }
  // Returns how far a peer's system clock is ahead of the cluster's time, if that is known.
  std::optional<std::int64_t> offset_of(MemberNumber peer) const;

 private:
  struct Probe;
  struct Peer {
    std::int64_t low = 0, high = 0;  // The bounds of its system clock's base.
    std::int64_t correction = 0;     // From that clock to its cluster time.
    ClockTrust trust = ClockTrust::unknown;
    bool is_settled = false;
    Instant heard;
    bool holds_commands = false;
    // Prefers `near` if the bounds allow it, so that clocks that agree need no correction.
    std::int64_t base(std::int64_t near) const {
      return low <= near && near <= high ? near : low + (high - low) / 2;
    }
  };

  void on_reply(MemberNumber from, const Probe& reply, const ClockReading& own);
  void agree(const ClockReading& own);

  const MemberNumber self_;
  Leads leads_;
  const FaultSwitch<PlantedFault> planted_;
  std::map<MemberNumber, Peer> peers_;  // Those that have replied recently.
  std::optional<std::int64_t> base_;
  StoreMillis missed_ = 0;
  Instant probe_at_;
  bool is_settled_ = false;
  bool is_confirmed_ = false;
};

}  // namespace naru::broker
