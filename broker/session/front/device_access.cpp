// broker/session/front/device_access.cpp
#include "broker/session/front/device_access.hpp"

#include "broker/session/front/publish_head.hpp"

namespace naru::broker {

void find_device_credential(const FrontContext& context, Connection& c,
                            const mqtt::Connect& connect) {
  const DeviceCredentials* const registry = context.settings.fleet.credentials.get();
  if (registry == nullptr || c.peer.own_bridge) return;
  std::optional<DeviceCredential> found;
  if (c.peer.names && c.peer.names->certificate) {
    found = registry->find_certificate(c.peer.names->certificate.get());
    // It was removed since the handshake, or it may be an imported one that is revoked.
    if (!found && (c.peer.names->is_pinned || !registry->is_loaded())) found.emplace();
  }
  const BytesView password = connect.password.value_or(BytesView{});
  if (!found && password.starts_with(enrollment_token_prefix))
    found = registry->find_token(password);
  // CONNECT is decoded again after a slow check, and the registry may have changed meanwhile.
  if (!found && c.access.device() != nullptr) found.emplace();
  if (!found) return;
  c.access.grants().device = std::make_unique<DeviceCredential>(std::move(*found));
  c.peer.user_from_certificate = true;
}

void use_device_identity(const Connection& c, mqtt::Connect& connect) {
  connect.username = BytesView{c.access.device()->name};
  if (!c.access.is_claim()) return;
  connect.client_id = {};
  connect.clean_start = true;
  connect.session_expiry_interval = 0;
}

Admission admit_device(const FrontContext& context, const Connection& c) {
  using enum Admission::Verdict;
  const DeviceCredential& credential = *c.access.device();
  if (!context.settings.fleet.credentials->is_loaded()) {
    return {refused, "this node has not read the device registry yet", true};
  }
  if (credential.kind != DeviceCredential::Kind::token) {
    return {credential.is_active ? admitted : refused, "the certificate is revoked"};
  }
  const bool is_valid = credential.is_active && context.wall < credential.expires_at;
  return {is_valid ? admitted : refused, "the one-time token is unknown or has expired"};
}

bool take_provisioning_request(FrontContext& context, Connection& c, const mqtt::Publish& publish) {
  const bool can_get_response = !c.peer.own_bridge && !(c.peer.names && c.peer.names->is_https);
  if (!can_get_response || publish.topic.size() > provisioning_topic_bytes) {
    return false;
  }
  const DeviceCredential* const credential = c.access.device();
  context.provisioning.push_back(
      {c.id, credential != nullptr ? credential->id : Bytes{}, Bytes{publish.topic},
       Bytes{publish.payload.substr(0, provisioning_payload_bytes + 1)}});
  c.reading.block(ReadBlock::provisioning);
  return true;
}

void DeviceAccess::on_response(ConnectionId id, const ProvisioningResponse& response) {
  Connection* const c = context_.find_live(id);
  if (c == nullptr) return;
  c->reading.unblock(ReadBlock::provisioning);
  read_gate_.resume(*c);
  storage::MessageView view;
  view.topic = response.topic;
  view.payload = response.payload;
  if (!fits(*c, view, context_.store_now, 0, {}))
    return void(++context_.counters.dropped_too_large);
  mqtt::encode_publish(c->output, c->version, {}, view.topic, {}, view.payload);
  ++context_.counters.deliveries_out;
  context_.mark_dirty(*c);
}

bool DeviceAccess::refresh(Connection& c) {
  const DeviceCredentials& registry = *context_.settings.fleet.credentials;
  DeviceCredential* const held = c.access.device();
  if (held == nullptr) {  // Its certificate may have been imported since it connected.
    if (!c.peer.names || !c.peer.names->certificate) return true;
    const auto imported = registry.find_certificate(c.peer.names->certificate.get());
    return !imported || imported->is_active;
  }
  DeviceCredential now = registry.find(held->id);
  if (!now.is_active || now.name != held->name || now.kind != held->kind) return false;
  *held = std::move(now);
  authorizer_.choose_permissions(c);
  return true;
}

void DeviceAccess::check_names() {
  next_name_check_ = context_.now + Seconds{1};
  const std::uint64_t version = context_.settings.fleet.credentials->names_version();
  if (std::exchange(checked_names_version_, version) == version) return;
  for (const auto& c : context_.connections) {
    const BytesView conflict = c->is_accepted() ? authorizer_.name_conflict(*c) : BytesView{};
    if (conflict.empty()) continue;
    context_.report_revocation(*c, conflict);
    disconnector_.disconnect(*c, mqtt::ReasonCode::administrative_action);
  }
}

void DeviceAccess::review() {
  for (const auto& c : context_.connections) {
    if (!c->is_accepted() || refresh(*c)) continue;
    context_.report_revocation(*c, "the device CA has revoked the client's credential");
    disconnector_.disconnect(*c, mqtt::ReasonCode::administrative_action);
  }
}

}  // namespace naru::broker
