// broker/session/front/name_ownership.cpp
#include "broker/session/front/name_ownership.hpp"

#include "broker/mqtt/https_client_id.hpp"
#include "broker/session/front/connection_values.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {
namespace {

// The certificate may have been imported since the client connected.
Bytes registered_name(const DeviceCredentials& registry, const Connection& c) {
  if (!c.peer.names || !c.peer.names->certificate) return {};
  const auto found = registry.find_certificate(c.peer.names->certificate.get());
  return found ? found->name : Bytes{};
}

// Returns the client id that the credentials would give an MQTT client, or an empty string.
BytesView certified_client_id(const FleetSettings& fleet, const Gate& gate, const Connection& c) {
  using From = ClientIdRule::From;
  const From from = gate.client_ids(c.peer.listener).from;
  if (c.access.device() != nullptr || from == From::user) return c.identity;
  const BytesView name = from == From::common_name ? c.peer.common_name() : BytesView{};
  return certified_owner(fleet, name).empty() ? name : BytesView{};
}

}  // namespace

Bytes choose_id_prefix(const FleetSettings& fleet, const Gate& gate, const Connection& c) {
  const bool may_name_device = c.peer.names && c.peer.names->is_https && !c.access.is_claim();
  const BytesView device = may_name_device ? certified_client_id(fleet, gate, c) : BytesView{};
  if (device.empty() || device.size() + mqtt::https_id_suffix_bytes > limits::stream_key_bytes)
    return client_ids_of(gate, c).assigned_prefix;
  return Bytes{device}.append(mqtt::https_id_marker);
}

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
