// broker/app/store/node_clock.cpp
#include "broker/app/store/node_clock.hpp"

#include "storage/base/log.hpp"

namespace naru::broker {

WallMillis NodeClock::wall() const {
  const std::int64_t base = base_;
  return base == no_base ? system_.wall() : ClusterClock::wall(base, now(), system_.wall());
}

std::int64_t NodeClock::own_offset() const {
  const std::int64_t base = base_;
  const WallMillis own = system_.wall();
  return base == no_base ? 0
                         : static_cast<std::int64_t>(own - ClusterClock::wall(base, now(), own));
}

ClockTrust NodeClock::trust() const {
  return trust_in_clock(store_.last_run, is_clock_synchronised(), is_accepted_);
}

void NodeClock::join(MemberNumber self) {
  const std::lock_guard lock{mutex_};
  if (cluster_) return;
  ClusterClock::Leads known;
  for (const auto& [member, lead] : store_.last_run.clock_trust.peers) {
    if (config_.downtime_counts != DowntimeCounts::never)
      known[member] = static_cast<std::int64_t>(lead);
  }
  cluster_ = std::make_unique<ClusterClock>(self, std::move(known));
}

template <class Step>
Bytes NodeClock::with_cluster(const Step& step) {
  const std::lock_guard lock{mutex_};
  if (!cluster_) return {};
  const std::size_t known = cluster_->leads().size();
  Bytes message = step(ClockReading{now(), system_.wall(), own_store_time() + deferred_, trust(),
                                    store_.clock_keeper.held_commands() != 0});
  base_ = cluster_->base().value_or(no_base);
  if (store_.last_run.defers_downtime && !is_settled_ && cluster_->is_settled())
    deferred_ =
        uncounted_downtime(store_.last_run, *cluster_, wall(), own_offset(), own_store_time());
  const StoreMillis missed = cluster_->missed() + deferred_;
  if (missed_.exchange(missed) + 1'000 < missed) {
    log(Severity::notice, "downtime_counted", {{"seconds", missed / 1'000}});
  }
  is_confirmed_ = cluster_->is_confirmed();
  is_settled_ = cluster_->is_settled();
  if (on_new_lead_ && cluster_->leads().size() != known) on_new_lead_();
  return message;
}

void NodeClock::watch_leads(std::function<void()> notify) {
  const std::lock_guard lock{mutex_};
  on_new_lead_ = std::move(notify);
}

Bytes NodeClock::tick() {
  return with_cluster([this](const ClockReading& own) { return cluster_->tick(own); });
}

Bytes NodeClock::receive(MemberNumber from, BytesView probe) {
  return with_cluster([&](const ClockReading& own) { return cluster_->receive(from, probe, own); });
}

void NodeClock::settle_alone() {
  with_cluster([this](const ClockReading&) {
    cluster_->settle_alone();
    return Bytes{};
  });
}

bool NodeClock::peers_hold_commands() const {
  const std::lock_guard lock{mutex_};
  return cluster_ && cluster_->peers_hold_commands();
}

std::optional<std::int64_t> NodeClock::offset_of(MemberNumber peer) const {
  const std::lock_guard lock{mutex_};
  return cluster_ ? cluster_->offset_of(peer) : std::nullopt;
}

std::vector<storage::ClockTrustRow::Peer> NodeClock::leads() const {
  const std::lock_guard lock{mutex_};
  std::vector<storage::ClockTrustRow::Peer> peers;
  if (!cluster_) return peers;
  peers.reserve(cluster_->leads().size());
  for (const auto& [member, lead] : cluster_->leads())
    peers.push_back({member, static_cast<std::uint64_t>(lead)});
  return peers;
}

}  // namespace naru::broker
