#include "broker/session/front/connection_events.hpp"

#include <utility>

namespace naru::broker {

namespace {

bool is_reported(const Connection& c, const ShardSettings& settings) {
  return settings.connection_messages && c.state == Connection::State::live && !c.peer.own_bridge;
}

}  // namespace

void report_connected(const Connection& c, const ShardSettings& settings, ShardOutput& output) {
  if (!is_reported(c, settings)) return;
  output.connection_changes.push_back({c.client_id,
                                       c.identity,
                                       c.peer.address,
                                       {},
                                       c.version,
                                       c.handshake.clean_start,
                                       c.handshake.keep_alive_s,
                                       c.handshake.granted_expiry_s});
}

void report_disconnected(const Connection& c, BytesView reason, const ShardSettings& settings,
                         ShardOutput& output) {
  if (!is_reported(c, settings)) return;
  ConnectionChange change;
  change.client_id = c.client_id;
  change.reason = reason;
  output.connection_changes.push_back(std::move(change));
}

}  // namespace naru::broker
