// broker/services/provisioning/device_identity.hpp
//
// DeviceIdentity is the device CA's record of one device or claim. One record holds the name, its
// certificates and its one-time token, so taking a name or using a token is a single write.
//
// No IO. Values. The record's JSON is a stored format.
#pragma once

#include <optional>
#include <vector>

#include "broker/auth/device_credentials.hpp"

namespace naru::broker {

inline constexpr BytesView identity_kind = "$identity";

// Returns an error unless the text is a valid name of a device, claim or template.
Result<void> check_ca_name(BytesView name);

struct RegisteredCertificate {
  Bytes id, key_id;  // As in SignedCertificate.
  WallMillis created_at = 0, expires_at = 0;
  WallMillis revoked_at = 0;  // 0 if it is not revoked.
  bool is_imported = false;

  bool is_valid(WallMillis now) const { return revoked_at == 0 && now < expires_at; }
};

struct EnrollmentToken {
  Bytes id;
  WallMillis expires_at = 0;
  Bytes key_id{};  // Of the certificate that it was used for. Empty while it is unused.
};

struct DeviceIdentity {
  static constexpr std::size_t certificates_max = 4;

  bool is_claim = false;
  Bytes template_name{};                              // Empty: the listener's ACL applies.
  std::vector<RegisteredCertificate> certificates{};  // Oldest first.
  std::optional<EnrollmentToken> token{};

  const RegisteredCertificate* find(BytesView id) const;
  // Makes room by dropping a certificate that is no longer valid. With `kept`, it may also drop the
  // oldest valid one other than that. Adding a valid one again changes nothing.
  Result<void> add(const RegisteredCertificate& certificate, std::optional<BytesView> kept = {});
  // Adds a certificate that the holder of `requester` has asked for, if that is permitted.
  // REQUIRES: the requester is this device, its token, or a claim.
  Result<void> enroll(const DeviceCredential& requester, const RegisteredCertificate& certificate);
  // Revokes one certificate, or with an empty id all of them and the token. Returns their ids.
  std::vector<Bytes> revoke(BytesView id, WallMillis now);
};

Bytes encode_certificate(const RegisteredCertificate& certificate);
Bytes encode_identity(const DeviceIdentity& identity);
// Each returns nothing if a field is wrong or unknown: it may be a later release's restriction.
std::optional<RegisteredCertificate> decode_certificate(BytesView json);
std::optional<DeviceIdentity> decode_identity(BytesView json);

}  // namespace naru::broker
