// broker/session/front/name_sharing.hpp
//
// NameSharing lets a publisher run beside a subscriber of the same user, such as mosquitto_pub
// beside mosquitto_sub. It applies to clients that send no client id, get their name as the id, and
// have neither a will nor a persistent session.
//
// The connection that the lane knows is the *holder* of the name. A new connection replaces the
// holder as usual, unless the holder has a subscription, or the lane has a persistent session of
// the name. Then the new connection is a *companion*: it publishes under the name, and the lane
// does not know it. A companion takes the name when it subscribes, as a device does after a
// reconnect, or when the holder ends. A holder on another node is always replaced at once.
//
// No IO. Used on one shard. Created for one call; the state is in ConnectionTable.
#pragma once

#include "broker/session/front/disconnector.hpp"
#include "broker/session/front/front_context.hpp"

namespace naru::broker {

class NameSharing {
 public:
  NameSharing(FrontContext& context, Disconnector& disconnector)
      : context_(context), disconnector_(disconnector) {}

  // Makes the connection a companion and returns true, or makes it the holder, which must be
  // attached.
  bool join(Connection& c);
  // Returns what introduces any connection to its lane. A holder that only publishes asks the lane
  // to spare a persistent session, and becomes a companion if there is one.
  hop::Attach introduction_of(const Connection& c) const;
  // Call before a SUBSCRIBE. Returns true if the packet must wait until the companion is the
  // holder.
  bool take_over(Connection& c);
  // Call when any connection ends.
  void release(Connection& c);

 private:
  // Returns false if the lane has no leader; LeaderChange then announces the connection.
  bool make_holder(Connection& companion);

  FrontContext& context_;
  Disconnector& disconnector_;
};

}  // namespace naru::broker
