// broker/app/store/node_clock.hpp
//
// NodeClock has the times of a node. Store time continues from the value in the store and follows
// the monotonic clock, so setting the wall clock expires nothing. The wall time is the system's on
// a single node, and that of ClusterClock on a member.
//
// Any thread, after start(). Owned by Node.
#pragma once

#include <atomic>
#include <functional>
#include <limits>
#include <memory>
#include <mutex>
#include <optional>

#include "broker/app/store/node_store.hpp"
#include "broker/session/peer/cluster_clock.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class NodeClock final : public Clock {
 public:
  NodeClock(const Config& config, const NodeStore& store) : config_(config), store_(store) {}

  void start() { started_ = system_.now(); }
  const Clock& system() const { return system_; }
  Instant now() const override { return system_.now(); }
  WallMillis wall() const override;
  Duration uptime() const { return now() - started_; }
  StoreMillis store_now() const { return own_store_time() + missed_; }

  // ---- in a cluster; see ClusterClock. Until join(), the others do nothing.
  void join(MemberNumber self);
  Bytes tick();
  Bytes receive(MemberNumber from, BytesView probe);
  bool is_settled() const { return is_settled_; }
  void settle_alone();
  const std::atomic<StoreMillis>& missed() const { return missed_; }
  bool peers_hold_commands() const;
  std::optional<std::int64_t> offset_of(MemberNumber peer) const;
  std::int64_t own_offset() const;  // Of the system clock from wall(), in milliseconds.

  // Returns true from a start with a wrong clock until NTP, a peer or the operator has decided.
  bool is_doubted() const { return trust() == ClockTrust::doubted && !is_confirmed_; }
  // The operator vouches for the system clock.
  void accept() { is_accepted_ = true; }
  std::vector<storage::ClockTrustRow::Peer> leads() const;
  // `notify` is called, on any thread, when leads() has a new peer. It must not call this object.
  void watch_leads(std::function<void()> notify);

 private:
  static constexpr std::int64_t no_base = std::numeric_limits<std::int64_t>::min();

  StoreMillis own_store_time() const {
    return store_.last_run.resumes_at + static_cast<StoreMillis>(uptime().count() / 1000);
  }
  ClockTrust trust() const;
  template <class Step>
  Bytes with_cluster(const Step& step);

  const Config& config_;
  const NodeStore& store_;
  SystemClock system_;
  Instant started_;
  mutable std::mutex mutex_;
  std::unique_ptr<ClusterClock> cluster_;  // Guarded by mutex_.
  std::function<void()> on_new_lead_;      // Guarded by mutex_.
  StoreMillis deferred_ = 0;               // See LastRun::defers_downtime. Guarded by mutex_.
  // Copies of its results, for the shards.
  std::atomic<std::int64_t> base_{no_base};
  std::atomic<StoreMillis> missed_{0};
  std::atomic<bool> is_settled_{false}, is_confirmed_{false};
  std::atomic<bool> is_accepted_{false};
};

}  // namespace naru::broker
