// broker/session/front/resumption.cpp
#include "broker/session/front/resumption.hpp"

#include <algorithm>
#include <utility>

#include "broker/session/context/group_identity.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/front/connection_values.hpp"

namespace naru::broker {

bool Resumption::suspend(Connection& c) {
  if (c.is_suspended()) return true;
  if (!context_.settings.cluster.is_replicated || c.reading.is_held) return false;
  c.reading.block(ReadBlock::failover);
  c.reading.held_until = context_.now + wait_max;
  timers_.schedule(c);
  return true;
}

void Resumption::watch_bridge_lock(Connection& c) {
  constexpr Seconds leaderless_max{3};
  const bool has_leader = context_.settings.leader_of(c.lane) != nowhere;
  c.reading.held_until =
      has_leader ? Instant::never() : std::min(c.reading.held_until, context_.now + leaderless_max);
  timers_.schedule(c);
}

void Resumption::request(Connection& c) {
  if (!c.is_live()) {
    c.reading.unblock(ReadBlock::failover);
    c.reading.held_until = Instant::never();
    context_.to_leader(c.lane).emplace_back(std::exchange(c.handshake.pending->attach, {}));
    return;
  }
  c.outbound.unsent_qos0.reset();  // The next leader takes them as finished.
  hop::Resume resume{attach_of(c), c.epoch, c.handshake.has_will, 0, {}};
  if (c.outbound.written) {
    resume.written_through = c.outbound.written->through();
    resume.open = c.outbound.written->open();
  }
  context_.to_leader(c.lane).emplace_back(std::move(resume));
}

void Resumption::on(const hop::Resumed& resumed) {
  Connection* const c = context_.find_live(resumed.connection);
  if (c == nullptr || !c->is_suspended() ||
      context_.settings.leader_of(c->lane) != resumed.leader) {
    return;
  }
  c->reading.unblock(ReadBlock::failover);
  c->reading.last_received = context_.now;
  if (!c->reading.is_held) c->reading.held_until = Instant::never();
  timers_.schedule(*c);
  context_.offer_commands(*c);
  if (c->inbound.unanswered && context_.settings.planted != PlantedFault::drop_requests) {
    HopBatches::Batch& hops = context_.to_leader(c->lane);
    for (Hop& each : c->inbound.unanswered->resend()) hops.push_back(std::move(each));
  }
  // The last review may be unanswered.
  if (c->is_persistent() && c->access.asks_service) authorizer_.review(*c);
}

void Resumption::on(const hop::ReleasePending& pending) {
  Connection* const c = context_.find_live(pending.connection);
  if (c == nullptr || !takes_deliveries(*c, pending.leader, context_.settings)) return;
  c->outbound.written_deliveries().add(pending.number, WrittenDeliveries::Stage::received);
}

bool Resumption::is_stale_answer(const Hop& hop, MemberNumber sender) const {
  const ClusterView& cluster = context_.settings.cluster;
  if (!cluster.is_replicated) return false;
  const auto is_stale = [&](const auto* answer) {
    const Connection* const c =
        answer == nullptr ? nullptr : context_.connections.find(answer->connection);
    return c != nullptr && cluster.home_of(c->lane) != sender;
  };
  // The next leader may have sent newer QoS 0 messages already.
  const auto* const deliver = std::get_if<hop::QueueDeliver>(&hop);
  if (deliver != nullptr && (deliver->options & (3 | lent_flag)) == 0 && is_stale(deliver)) {
    return cluster.home_of(context_.connections.find(deliver->connection)->lane) != 0;
  }
  return is_stale(std::get_if<hop::Received>(&hop)) || is_stale(std::get_if<hop::Completed>(&hop));
}

}  // namespace naru::broker
