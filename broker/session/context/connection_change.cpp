#include "broker/session/context/connection_change.hpp"

#include <utility>

#include "broker/session/context/shard_output.hpp"
#include "broker/session/front/connection.hpp"

namespace naru::broker {

namespace {

bool is_told(const Connection& c, const ShardSettings& settings) {
  return settings.connection_messages && c.state == Connection::State::live && !c.peer.own_bridge;
}

}  // namespace

void tell_connected(const Connection& c, const ShardSettings& settings, ShardOutput& output) {
  if (!is_told(c, settings)) return;
  output.connection_changes.push_back({c.client_id,
                                       c.identity,
                                       c.peer.address,
                                       {},
                                       c.version,
                                       c.clean_start,
                                       c.keep_alive_s,
                                       c.granted_expiry_s});
}

void tell_disconnected(const Connection& c, BytesView reason, const ShardSettings& settings,
                       ShardOutput& output) {
  if (!is_told(c, settings)) return;
  ConnectionChange change;
  change.client_id = c.client_id;
  change.reason = reason;
  output.connection_changes.push_back(std::move(change));
}

BytesView word_of(mqtt::ReasonCode reason) {
  if (reason == mqtt::ReasonCode::normal_disconnection) return "normal_disconnection";
  return mqtt::name(reason);
}

}  // namespace naru::broker
