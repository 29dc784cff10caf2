// broker/session/front/name_ownership.cpp
#include "broker/session/front/name_ownership.hpp"

namespace naru::broker {
namespace {

// The certificate may have been imported since the client connected.
Bytes registered_name(const DeviceCredentials& registry, const Connection& c) {
  if (!c.peer.names || !c.peer.names->certificate) return {};
  const auto found = registry.find_certificate(c.peer.names->certificate.get());
  return found ? found->name : Bytes{};
}

}  // namespace

BytesView device_name_of(const FleetSettings& fleet, const Connection& c) {
  const bool is_program =
      c.peer.user_from_certificate && is_program_of(fleet, c.client_id, c.identity);
  return is_program ? BytesView{c.identity} : BytesView{c.client_id};
}

BytesView find_name_conflict(const FleetSettings& fleet, const Gate& gate, const Connection& c) {
  if (c.peer.own_bridge) return {};
  const DeviceCredentials* const registry = fleet.credentials.get();
  if (device_name_of(fleet, c) != c.client_id &&
      (gate.has_user(c.client_id) || (registry != nullptr && registry->has_name(c.client_id)))) {
    return "the client id is the name of another device";
  }
  if (c.access.device() != nullptr) return {};
  // The broker has no list of such names, so it could not keep programs from taking this one.
  if (strip_program_suffix(fleet, c.identity) != c.identity && !gate.has_user(c.identity)) {
    return "the user name ends with a clientid_suffix, which is reserved for a device's programs";
  }
  if (registry == nullptr) return {};
  if (registry->find_device(c.identity) && registered_name(*registry, c) != c.identity) {
    return "the user name belongs to a certificate of the device CA";
  }
  const BytesView owner = certified_owner(fleet, c.client_id);
  if (owner.empty() || c.client_id == c.identity || registered_name(*registry, c) == owner)
    return {};
  return "the client id belongs to a certificate of the device CA";
}

}  // namespace naru::broker
