// broker/session/leader/session_owner.hpp
//
// A session, and the client id of a live connection, belong to a user only if that user was
// authenticated. Only a client with the same user name may then take them over.
//
// Pure functions. A Holder is a storage::SessionRow or a Presence.
#pragma once

#include "broker/session/context/delivery_settings.hpp"
#include "storage/tables/session_records.hpp"

namespace naru::broker {

template <class Holder>
bool has_owner(const DeliverySettings& settings, const Holder& holder) {
  return settings.authenticates_users && !holder.identity.empty() &&
         (holder.protocol & storage::unverified_user) == 0;
}

template <class Holder>
bool excludes_user(const DeliverySettings& settings, const Holder& holder, BytesView user) {
  return has_owner(settings, holder) && holder.identity != user;
}

}  // namespace naru::broker
