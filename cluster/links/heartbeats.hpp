// cluster/links/heartbeats.hpp
//
// Heartbeats says when to give a sign of life on a transport and when the peer has been silent for
// too long. It also holds the lease: `silence` from the sending of the latest heartbeat that the
// peer has answered. So whoever has answered nothing for that long knows that the lease is over,
// and says until when the peer may hold one.
//
// Sans-IO. One thread; a value, owned by Link. A clock that steps does no harm: back, and the next
// heartbeat is sent in time all the same; ahead, and the peer is not blamed for it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "cluster/wire/link_frame.hpp"
#include "storage/base/clock.hpp"

namespace naru::cluster {

struct LinkTimes {
  Duration interval;
  Duration silence;
};

class Heartbeats {
 public:
  explicit Heartbeats(LinkTimes times) : times_(times) {}

  // A new transport.
  void start(Instant now) {
    heard_ = started_ = now;
    next_ = now;
    due_.reset();
    peer_sent_ = 0;
  }
  // Whatever came.
  void on_bytes(Instant now) { heard_ = now; }
  void take(const Heartbeat& beat, Instant now) {
    if (!renews_) return;
    peer_sent_ = beat.sent;
    peer_beat_ = now;
    const Instant answered{Duration{static_cast<Duration::rep>(beat.heard)}};
    if (beat.heard == 0 || answered > now || answered.since_start < Duration{0}) return;
    leased_until_ = std::max(leased_until_, answered + times_.silence);
  }
  // False: the peer has been silent for too long. Who was late itself blames nobody.
  bool on_time(Instant now) {
    if (now > next_ + times_.silence / 2) heard_ = now;
    heard_ = std::min(heard_, now);
    next_ = std::min(next_, now + times_.interval);
    if (now - heard_ >= times_.silence) return false;
    if (next_ <= now) {
      next_ = now.next_beat(times_.interval);
      due_ = now;
    }
    return true;
  }
  Instant next_deadline() const { return std::min(next_, heard_ + times_.silence); }
  std::optional<Heartbeat> take_due() {
    if (!due_) return {};
    const auto sent = static_cast<std::uint64_t>(std::exchange(due_, {})->since_start.count());
    return Heartbeat{sent, lends_ ? peer_sent_ : 0};
  }
  // Whether the peer gets answers, and so a lease. At first it gets none.
  void lend(bool lends) { lends_ = lends; }
  // Whether heartbeats make the leases of both sides longer; else those run out.
  void renew(bool renews) { renews_ = renews; }

  Instant leased_until() const { return leased_until_; }
  void end_lease() { leased_until_ = {}; }
  // The peer has sent its latest heartbeat before we had it, so its lease ends no later. A peer
  // that speaks and does not hear us any more has none of us: it says what it has heard.
  Instant peer_leased_until() const {
    if (!lends_) return {};
    const Instant said = std::max(leased_until_, started_ + times_.silence);
    return std::min(peer_beat_ + times_.silence, said + 2 * times_.silence);
  }

 private:
  LinkTimes times_;
  Instant started_, heard_, next_;
  std::optional<Instant> due_;
  std::uint64_t peer_sent_ = 0;
  bool lends_ = false, renews_ = true;
  Instant peer_beat_;  // When the latest one came.
  Instant leased_until_;
};

}  // namespace naru::cluster
