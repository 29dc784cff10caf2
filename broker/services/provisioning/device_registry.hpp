// broker/services/provisioning/device_registry.hpp
//
// DeviceRegistry is a node's index of the device CA's identities and templates. It follows the
// node's copy of the record set, so a CONNECT asks no other node. It is an allow list: a
// certificate of the device CA that it does not have is rejected.
//
// Any thread. Owned by NodeGate. In memory only, and bounded by
// identities_max.
#pragma once

#include <map>
#include <set>
#include <shared_mutex>

#include "broker/auth/device_authority.hpp"
#include "broker/services/provisioning/device_identity.hpp"
#include "broker/services/provisioning/device_template.hpp"
#include "storage/tables/definitions_row.hpp"

namespace naru::broker {

struct CertificateQuery {
  Bytes name;  // Empty for all.
  // Selects the names that have not renewed: their last certificate, if it expires by this time.
  std::optional<WallMillis> expires_by;
  Bytes after;  // The position of the last one of the previous page.
  std::size_t limit = 0;
};

struct ListedCertificate {
  Bytes position;  // Sorts by expiry.
  Bytes name, template_name;
  bool is_claim = false;
  RegisteredCertificate certificate;
};

Bytes enrollment_token_id(BytesView secret);

class DeviceRegistry final : public DeviceCredentials {
 public:
  // Leaves room in the record set for tokens and definitions.
  static constexpr std::size_t identities_max = 1'500'000;

  explicit DeviceRegistry(DeviceAuthority authority) : authority_(std::move(authority)) {}

  // Takes the changes of the record set. Returns true if connections must be reviewed.
  bool update(const std::map<Bytes, Bytes, std::less<>>& changes);

  bool is_loaded() const override;
  const Bytes& authority_name() const override { return authority_.name(); }
  DeviceCredential find(BytesView id) const override;
  DeviceCredential find_token(BytesView secret) const override;
  std::optional<DeviceCredential> find_certificate(x509_st* certificate) const override;
  std::uint64_t names_version() const override;
  bool has_name(BytesView name) const override;
  std::optional<DeviceCredential> find_device(BytesView name) const override;

  const DeviceAuthority& authority() const { return authority_; }
  std::size_t size() const;
  // Returns an empty string if the name is unknown or has none.
  Bytes template_of(BytesView name) const;
  std::optional<DeviceTemplate> find_template(BytesView name) const;
  std::size_t count_users(BytesView template_name) const;
  // Returns the first limit + 1, soonest expiry first.
  std::vector<ListedCertificate> list(const CertificateQuery& query) const;

 private:
  // An empty value deletes the identity. Returns true if a credential has lost a permission.
  bool put_identity(const Bytes& name, BytesView json);
  // A template that is missing permits nothing.
  std::shared_ptr<const Acl> acl_of(const DeviceIdentity& identity) const;

  const DeviceAuthority authority_;
  mutable std::shared_mutex mutex_;
  bool is_loaded_ = false;  // Set by the first update.
  std::uint64_t names_version_ = 0;
  TextMap<DeviceIdentity> identities_;
  TextMap<Bytes> names_;  // By the id of a certificate, a token, or an imported certificate's key.
  std::set<std::pair<Bytes, Bytes>> by_expiry_;  // The position and name of each certificate.
  TextMap<DeviceTemplate> templates_;
};

}  // namespace naru::broker
