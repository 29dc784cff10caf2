// broker/services/provisioning/provisioning_messages.hpp
//
// The requests and responses of provisioning: Naru's own, and those of AWS IoT fleet provisioning.
//
//   $provision/certificate                                one step
//   $aws/certificates/create[-from-csr]/FORMAT            a certificate that is not registered yet
//   $aws/provisioning-templates/NAME/provision/FORMAT     registers it
//
// FORMAT is json or cbor. A response has the request's topic with /accepted or /rejected.
//
// Pure functions. Any thread.
#pragma once

#include "broker/net/http/json_text.hpp"
#include "broker/services/provisioning/device_identity.hpp"
#include "broker/services/provisioning/device_template.hpp"
#include "broker/session/context/provisioning_request.hpp"

namespace naru::broker {

struct ProvisioningCall {
  enum class Kind : std::uint8_t { certificate, aws_create, aws_provision };

  Kind kind = Kind::certificate;
  std::optional<Bytes> csr;  // Without it, the broker makes the key.
  TextValues parameters;
  Bytes template_name, ownership_token;  // Of aws_provision.
};

struct ProvisioningError {
  unsigned status = 400;  // As in HTTP.
  Bytes text;
  BytesView aws_code = {};  // Empty: the usual one for the status.
};

std::optional<ProvisioningError> parse_provisioning_call(const ProvisioningRequest& request,
                                                         ProvisioningCall& call);
ProvisioningResponse accept_provisioning(BytesView topic, const Json& body);
ProvisioningResponse reject_provisioning(BytesView topic, const ProvisioningError& error);

// An ownership token carries the certificate from AWS's first step to the second, so nothing is
// stored between them. It is valid for an hour, on any node, and only with the same credential.
Bytes seal_ownership(BytesView secret, BytesView credential,
                     const RegisteredCertificate& certificate);
std::optional<RegisteredCertificate> open_ownership(BytesView secret, BytesView credential,
                                                    BytesView token, WallMillis now);

}  // namespace naru::broker
