// broker/session/peer/cluster_clock.cpp
#include "broker/session/peer/cluster_clock.hpp"

#include <algorithm>
#include <cstdlib>
#include <utility>
#include <vector>

#include "broker/session/context/planted_fault.hpp"
#include "storage/base/archive.hpp"

namespace naru::broker {

namespace {

constexpr char probe_tag = 'T';
constexpr Seconds probe_interval{1}, reply_lifetime{5};
// In milliseconds.
constexpr std::int64_t clock_rounding = 2, round_trip_max = 1'000, lead_tolerance = 250;
constexpr std::uint64_t clock_time_max = std::uint64_t{1} << 56;

std::int64_t millis_of(Instant now) { return now.since_start.count() / 1'000; }

std::int64_t base_of(WallMillis time, Instant now) {
  return static_cast<std::int64_t>(time) - millis_of(now);
}

}  // namespace

struct ClusterClock::Probe {
  std::uint64_t asked_at = 0;  // By the monotonic clock of the node that asks.
  bool is_reply = false;
  // In a reply:
  WallMillis system = 0, agreed = 0;
  StoreMillis store = 0;
  ClockTrust trust = ClockTrust::unknown;
  bool is_settled = false, holds_commands = false;

  template <class Archive>
  void fields(Archive& a) {
    a(asked_at, is_reply, system, agreed, store, trust, is_settled, holds_commands);
  }
  Bytes encode() const {
    Bytes bytes{probe_tag};
    encode_fields(*this, bytes);
    return bytes;
  }
};

bool ClusterClock::is_probe(BytesView message) { return message.starts_with(probe_tag); }

WallMillis ClusterClock::wall(std::optional<std::int64_t> base, Instant now, WallMillis system) {
  if (!base || std::abs(*base - base_of(system, now)) <= 2 * clock_rounding) return system;
  return static_cast<WallMillis>(*base + millis_of(now));
}

Bytes ClusterClock::tick(const ClockReading& own) {
  std::erase_if(peers_,
                [&](const auto& each) { return own.now - each.second.heard > reply_lifetime; });
  agree(own);
  if (is_settled_ && own.now < probe_at_) return {};
  probe_at_ = own.now + probe_interval;
  return Probe{static_cast<std::uint64_t>(millis_of(own.now))}.encode();
}

Bytes ClusterClock::receive(MemberNumber from, BytesView message, const ClockReading& own) {
  Probe probe;
  if (!is_probe(message) || !decode_fields(message.substr(1), probe) ||
      std::max({probe.asked_at, probe.system, probe.agreed, probe.store}) > clock_time_max)
    return {};
  if (!probe.is_reply) {
    return Probe{probe.asked_at,      true,      own.system,  wall(base_, own.now, own.system),
                 own.store + missed_, own.trust, is_settled_, own.holds_commands}
        .encode();
  }
  on_reply(from, probe, own);
  return {};
}

void ClusterClock::on_reply(MemberNumber from, const Probe& reply, const ClockReading& own) {
  const std::int64_t round_trip = millis_of(own.now) - static_cast<std::int64_t>(reply.asked_at);
  if (round_trip < 0 || round_trip > round_trip_max) return;
  const std::int64_t earliest = base_of(reply.system, own.now);
  Peer next{earliest - clock_rounding,
            earliest + round_trip + clock_rounding,
            static_cast<std::int64_t>(reply.agreed - reply.system),
            reply.trust,
            reply.is_settled,
            own.now,
            reply.holds_commands};
  // The earlier bounds still hold, but for some drift, unless the clock was set.
  const Peer& last = peers_.try_emplace(from, next).first->second;
  if (last.low <= next.high && next.low <= last.high) {
    next.low = std::max(next.low, last.low - 1);
    next.high = std::min(next.high, last.high + 1);
  }
  peers_[from] = next;
  is_confirmed_ = is_confirmed_ || reply.trust != ClockTrust::doubted;
  agree(own);

  const auto lead = static_cast<std::int64_t>(reply.store - (own.store + missed_));
  const auto known = leads_.find(from);
  if (!std::exchange(is_settled_, true)) {
    if (known != leads_.end() && lead > known->second && planted_ != PlantedFault::forget_downtime)
      missed_ = static_cast<StoreMillis>(lead - known->second);
  } else if (reply.is_settled && round_trip < lead_tolerance &&
             (known == leads_.end() || std::abs(lead - known->second) > lead_tolerance)) {
    leads_[from] = lead;
  }
}

void ClusterClock::agree(const ClockReading& own) {
  if (planted_ == PlantedFault::trust_own_clock) return;
  const std::int64_t own_base = base_of(own.system, own.now);
  if (peers_.empty()) {  // A clock that the peers have overruled stays so.
    if (own.trust == ClockTrust::synchronized || wall(base_, own.now, own.system) == own.system)
      base_.reset();
    return;
  }
  ClockTrust best = own.trust;
  for (const auto& [number, peer] : peers_) best = std::max(best, peer.trust);
  std::vector<std::int64_t> bases;
  if (own.trust == best) bases.push_back(own_base);
  for (const auto& [number, peer] : peers_) {
    if (peer.trust == best) bases.push_back(peer.base(own_base));
  }
  std::ranges::sort(bases);
  const std::int64_t low = bases[(bases.size() - 1) / 2], high = bases[bases.size() / 2];
  // Between two middle clocks, the settled member with the lowest number decides. If there is none,
  // the later clock does, because a machine that boots with the wrong time is usually behind.
  std::int64_t wanted = is_settled_ ? base_.value_or(own_base) : high;
  const auto senior =
      std::ranges::find_if(peers_, [](const auto& each) { return each.second.is_settled; });
  if (senior != peers_.end() && (!is_settled_ || senior->first < self_))
    wanted = senior->second.base(own_base) + senior->second.correction;
  wanted = std::clamp(wanted, low, high);
  if (!base_ || std::abs(wanted - *base_) > clock_rounding) base_ = wanted;
}

bool ClusterClock::peers_hold_commands() const {
  return std::ranges::any_of(peers_, [](const auto& each) { return each.second.holds_commands; });
}

std::optional<std::int64_t> ClusterClock::offset_of(MemberNumber peer) const {
  const auto found = peers_.find(peer);
  if (found == peers_.end() || !base_) return std::nullopt;
  return found->second.base(*base_) - *base_;
}

}  // namespace naru::broker
