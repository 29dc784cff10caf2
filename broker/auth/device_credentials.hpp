// broker/auth/device_credentials.hpp
//
// DeviceCredentials is the registry of the device CA as TLS handshakes and fronts see it. The
// registry, and not a certificate's subject, says which device a certificate belongs to.
//
// Interface. Any thread. Its answers change when a certificate is registered or revoked.
#pragma once

#include <memory>
#include <optional>

#include "broker/auth/acl.hpp"
#include "storage/base/clock.hpp"

struct x509_st;

namespace naru::broker {

// Starts a one-time token, which a device sends as its password.
inline constexpr BytesView enrollment_token_prefix = "naru_enroll_";

struct DeviceCredential {
  // A claim certificate and a one-time token can only ask for a device's certificate.
  enum class Kind : std::uint8_t { device, claim, token };

  Bytes id;      // The SHA-256 of the certificate or the token, in hexadecimal.
  Bytes name{};  // Of the device or the claim.
  Kind kind = Kind::device;
  bool is_active = false;            // False if it is revoked or not registered.
  bool is_imported = false;          // Set if another CA has signed the certificate.
  WallMillis expires_at = 0;         // TLS checks that of a certificate.
  std::shared_ptr<const Acl> acl{};  // Of its template. Null: the listener's ACL applies.
};

class DeviceCredentials {
 public:
  virtual ~DeviceCredentials() = default;

  // Returns false until the node has read the registry. No credential is active before that.
  virtual bool is_loaded() const = 0;
  // The subject of the device CA, as in RFC 2253.
  virtual const Bytes& authority_name() const = 0;

  // An unknown id gives a credential that is not active.
  virtual DeviceCredential find(BytesView id) const = 0;
  virtual DeviceCredential find_token(BytesView secret) const = 0;
  // Returns nothing if the certificate is not from the device CA, and its key was not imported.
  virtual std::optional<DeviceCredential> find_certificate(x509_st* certificate) const = 0;
  // Counts the changes that gave a device its first certificate.
  virtual std::uint64_t names_version() const = 0;
  // Also true for a claim, and for a device that has only a one-time token.
  virtual bool has_name(BytesView name) const = 0;
  // Returns nothing unless the device has a certificate. The result is active if any of them is.
  virtual std::optional<DeviceCredential> find_device(BytesView name) const = 0;
};

}  // namespace naru::broker
