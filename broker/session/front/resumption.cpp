// broker/session/front/resumption.cpp
#include "broker/session/front/resumption.hpp"

#include <algorithm>
#include <utility>

#include "broker/session/context/command_topic.hpp"
#include "broker/session/front/connection_values.hpp"

namespace naru::broker {

bool Resumption::suspend(Connection& c) {
  if (is_suspended(c)) return true;
  const bool awaits_leader =
      c.is_persistent() &&
      (!c.inbound.storing.empty() || c.inbound.releases != 0 ||
       c.subscriptions.pending_subscribes != 0 || c.subscriptions.pending_unsubscribes != 0);
  if (!context_.settings.cluster.is_replicated || awaits_leader ||
      c.reading.is_blocked_by(ReadBlock::disk_full)) {
    return false;
  }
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

void Resumption::request(const Connection& c) {
  hop::Resume resume{attach_of(c), c.epoch, c.handshake.has_will, 0, {}};
  if (c.outbound.written) {
    resume.written_through = c.outbound.written->through();
    resume.open = c.outbound.written->open();
  }
  context_.to_leader(c.lane).emplace_back(std::move(resume));
}

void Resumption::on(const hop::Resumed& resumed) {
  Connection* const c = context_.find_live(resumed.connection);
  if (c == nullptr || !is_suspended(*c) || context_.settings.leader_of(c->lane) != resumed.leader) {
    return;
  }
  c->reading.unblock(ReadBlock::failover);
  c->reading.last_received = context_.now;
  if (!c->reading.is_blocked_by(ReadBlock::disk_full)) c->reading.held_until = Instant::never();
  timers_.schedule(*c);
  if (c->is_persistent()) {
    if (c->access.asks_service) authorizer_.review(*c);  // The last review may be unanswered.
    return;
  }
  const Bytes own_commands = command_topic(context_.settings.command_prefix, c->client_id, "x");
  if (any_brings_command(c->subscriptions.filters, own_commands)) {
    context_.to_leader(c->lane).emplace_back(hop::CommandOffer{c->client_id, c->id});
  }
}

}  // namespace naru::broker
