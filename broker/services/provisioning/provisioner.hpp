// broker/services/provisioning/provisioner.hpp
//
// Provisioner answers the provisioning requests of this node's clients. It signs a certificate
// here, and has the leader of the record set register it. A private key never leaves this node,
// except to its device.
//
// Used on shard 0. Owned by Services. Bounded by a rate for each credential and by pending_max.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/services/provisioning/device_registry.hpp"
#include "broker/services/provisioning/provisioning_messages.hpp"
#include "broker/services/set/service_set.hpp"
#include "storage/base/recent_map.hpp"
#include "storage/base/token_bucket.hpp"

namespace naru::broker {

class Provisioner {
 public:
  static constexpr std::size_t pending_max = 64;
  // Requests a second. Many devices share a claim.
  static constexpr TokenBucket::Rate claim_rate = 50, device_rate = 5;

  // REQUIRES: services.registry is set.
  Provisioner(Control& control, RecordMirror& mirror, const ServiceSet& services)
      : control_(control), mirror_(mirror), services_(services), registry_(*services.registry) {}

  awaitable<ProvisioningResponse> answer(ProvisioningRequest request);
  void stop() { is_stopped_ = true; }

 private:
  // What is decided before the certificate is registered.
  struct Plan {
    ProvisioningCall call;
    DeviceCredential requester;
    DeviceTemplate terms;
    Bytes name;  // Empty for a claim's first step with AWS.
    SignedCertificate issued;
    RegisteredCertificate certificate;
  };

  std::optional<ProvisioningError> prepare(const ProvisioningRequest& request, Plan& plan);
  std::optional<ProvisioningError> choose_name(Plan& plan) const;
  bool is_within_rate(const DeviceCredential& requester);
  awaitable<std::optional<ProvisioningError>> register_certificate(const Plan* plan,
                                                                   Bytes credential);
  Json success_of(const Plan& plan) const;

  Control& control_;
  RecordMirror& mirror_;
  const ServiceSet& services_;
  const DeviceRegistry& registry_;
  RecentMap<Bytes, std::optional<TokenBucket>> rates_{4'096};  // By name.
  std::size_t pending_ = 0;
  bool is_stopped_ = false;
};

}  // namespace naru::broker
