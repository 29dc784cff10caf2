// broker/session/front/name_sharing.cpp
#include "broker/session/front/name_sharing.hpp"

#include "broker/session/front/connection_values.hpp"
#include "storage/base/features_6.hpp"

namespace naru::broker {

bool NameSharing::join(Connection& c) {
  ConnectionTable& connections = context_.connections;
  const Connection* const holder = connections.find_holder(c.client_id);
  if (holder == nullptr || holder->subscriptions.filters.size() == 0 ||
      holder->identity != c.identity) {
    connections.set_holder(c);
    return false;
  }
  connections.add_companion(c);
  return true;
}

hop::Attach NameSharing::introduction_of(const Connection& c) const {
  hop::Attach attach = attach_of(c);
  if (context_.connections.find_holder(c.client_id) == &c && c.subscriptions.filters.size() == 0 &&
      context_.settings.leader_supports(c.lane, feature::spared_sessions))
    attach.protocol |= hop::spares_session;
  return attach;
}

bool NameSharing::take_over(Connection& c) {
  if (!context_.connections.is_companion(c) || !make_holder(c)) return false;
  context_.to_leader(c.lane).emplace_back(attach_of(c));
  return true;
}

void NameSharing::release(Connection& c) {
  if (!context_.connections.stop_sharing(c)) return;
  Connection* const companion = context_.connections.find_companion(c.client_id);
  if (companion == nullptr || !make_holder(*companion)) return;
  // Unlike an Attach, this leaves the id to a client that has taken it from the holder.
  context_.to_leader(c.lane).emplace_back(hop::Present{introduction_of(*companion)});
}

bool NameSharing::make_holder(Connection& companion) {
  ConnectionTable& connections = context_.connections;
  connections.set_holder(companion);
  if (context_.settings.cluster.member != 0) connections.add_clean(companion);
  if (context_.settings.leader_of(companion.lane) != nowhere) {
    companion.reading.block(ReadBlock::presence);  // Until the lane's hop::Attached.
    return true;
  }
  if (Connection* const older = connections.find_unled(companion.client_id)) {
    disconnector_.disconnect(*older, mqtt::ReasonCode::session_taken_over);
  }
  connections.add_unled(companion);
  return false;
}

}  // namespace naru::broker
