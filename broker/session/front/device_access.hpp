// broker/session/front/device_access.hpp
//
// DeviceAccess is the front's side of the device CA. It delivers the responses to provisioning
// requests, and ends the connections whose credentials were revoked.
//
// No IO. Used on one shard's thread and owned by Front. A connection has one request at a time, and
// is not read meanwhile.
#pragma once

#include <utility>

#include "broker/session/front/authorizer.hpp"
#include "broker/session/front/read_gate.hpp"

namespace naru::broker {

// If the client has a certificate or a one-time token of the device CA, gives the connection that
// credential, active or not. It then counts in place of the user name and password.
void find_device_credential(const FrontContext& context, Connection& c,
                            const mqtt::Connect& connect);
// Rewrites CONNECT with the credential's identity. REQUIRES: the connection has a credential.
void use_device_identity(const Connection& c, mqtt::Connect& connect);
// REQUIRES: the connection has a credential.
Admission admit_device(const FrontContext& context, const Connection& c);

// For a publish on a provisioning topic. Returns false, and does nothing, if it cannot be answered.
bool take_provisioning_request(FrontContext& context, Connection& c, const mqtt::Publish& publish);

class DeviceAccess {
 public:
  DeviceAccess(FrontContext& context, Disconnector& disconnector, ReadGate& read_gate,
               Authorizer& authorizer)
      : context_(context),
        disconnector_(disconnector),
        read_gate_(read_gate),
        authorizer_(authorizer) {}

  std::vector<ProvisioningRequest> take_requests() {
    return std::exchange(context_.provisioning, {});
  }
  void on_response(ConnectionId id, const ProvisioningResponse& response);
  // Call after a revocation, and after a template has changed.
  void review();
  // Disconnects the clients whose names the CA has since given to a device. It scans at most once a
  // second, however many devices are provisioned.
  void on_time() {
    if (context_.settings.fleet.credentials && context_.now >= next_name_check_) check_names();
  }

 private:
  void check_names();
  // Returns false if the connection's credential is revoked.
  bool refresh(Connection& c);

  FrontContext& context_;
  Disconnector& disconnector_;
  ReadGate& read_gate_;
  Authorizer& authorizer_;
  Instant next_name_check_{};
  std::uint64_t checked_names_version_ = 0;
};

}  // namespace naru::broker
