// broker/services/provisioning/device_registry.cpp
#include "broker/services/provisioning/device_registry.hpp"

#include <algorithm>
#include <mutex>

#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"

namespace naru::broker {
namespace {

bool withdraws_anything(const DeviceIdentity& before, const DeviceIdentity& after) {
  const auto is_withdrawn = [&](const RegisteredCertificate& each) {
    const RegisteredCertificate* const now = after.find(each.id);
    return each.revoked_at == 0 && (now == nullptr || now->revoked_at != 0);
  };
  return before.template_name != after.template_name || before.is_claim != after.is_claim ||
         (before.token && (!after.token || after.token->id != before.token->id)) ||
         std::ranges::any_of(before.certificates, is_withdrawn);
}

// Returns the certificate that lasts longest of those that are not revoked, or null.
const RegisteredCertificate* last_to_expire(const DeviceIdentity& identity) {
  const RegisteredCertificate* last = nullptr;
  for (const RegisteredCertificate& each : identity.certificates) {
    if (each.revoked_at == 0 && (last == nullptr || each.expires_at >= last->expires_at))
      last = &each;
  }
  return last;
}

Bytes list_position(const RegisteredCertificate& certificate) {
  constexpr std::size_t digits = 20;
  const Bytes time = std::to_string(certificate.expires_at);
  return Bytes(digits - time.size(), '0').append(time).append(certificate.id);
}

}  // namespace

Bytes enrollment_token_id(BytesView secret) { return encode_hex(sha256(secret)); }

bool DeviceRegistry::update(const std::map<Bytes, Bytes, std::less<>>& changes) {
  const std::unique_lock lock{mutex_};
  bool needs_review = !is_loaded_;
  is_loaded_ = true;
  storage::each_definition(changes, template_kind, [&](const Bytes& name, BytesView json) {
    needs_review = true;
    templates_.erase(name);
    if (auto parsed = parse_template(name, json)) templates_.emplace(name, std::move(*parsed));
  });
  storage::each_definition(changes, identity_kind, [&](const Bytes& name, BytesView json) {
    needs_review |= put_identity(name, json);
  });
  return needs_review;
}

bool DeviceRegistry::put_identity(const Bytes& name, BytesView json) {
  const auto each_id = [](const DeviceIdentity& identity, auto&& visit) {
    for (const RegisteredCertificate& each : identity.certificates) {
      visit(each.id);
      if (each.is_imported) visit(each.key_id);
    }
    if (identity.token) visit(identity.token->id);
  };
  std::optional<DeviceIdentity> next = decode_identity(json);
  bool withdraws = false;
  bool had_certificate = false;
  if (const auto old = identities_.find(name); old != identities_.end()) {
    had_certificate = !old->second.certificates.empty();
    withdraws = !next || withdraws_anything(old->second, *next);
    each_id(old->second, [&](const Bytes& id) {
      // An earlier change of this update may have given the id to another name.
      if (const auto owner = names_.find(id); owner != names_.end() && owner->second == name) {
        names_.erase(owner);
      }
    });
    for (const RegisteredCertificate& each : old->second.certificates) {
      by_expiry_.erase({list_position(each), name});
    }
    identities_.erase(old);
  }
  if (!next) return withdraws;
  if (!had_certificate && !next->certificates.empty()) ++names_version_;
  each_id(*next, [&](const Bytes& id) { names_[id] = name; });
  for (const RegisteredCertificate& each : next->certificates) {
    by_expiry_.emplace(list_position(each), name);
  }
  identities_.emplace(name, std::move(*next));
  return withdraws;
}

bool DeviceRegistry::is_loaded() const {
  const std::shared_lock lock{mutex_};
  return is_loaded_;
}

std::shared_ptr<const Acl> DeviceRegistry::acl_of(const DeviceIdentity& identity) const {
  if (identity.template_name.empty()) return nullptr;
  const auto found = templates_.find(identity.template_name);
  return found != templates_.end() ? found->second.acl : std::make_shared<const Acl>();
}

DeviceCredential DeviceRegistry::find(BytesView id) const {
  using enum DeviceCredential::Kind;
  const std::shared_lock lock{mutex_};
  const auto name = names_.find(id);
  if (name == names_.end()) return {Bytes{id}};
  const DeviceIdentity& identity = identities_.at(name->second);
  if (const RegisteredCertificate* const held = identity.find(id)) {
    return {Bytes{id},
            name->second,
            identity.is_claim ? claim : device,
            held->revoked_at == 0,
            held->is_imported,
            held->expires_at,
            acl_of(identity)};
  }
  if (!identity.token || identity.token->id != id) return {Bytes{id}};
  return {Bytes{id}, name->second, token, true, false, identity.token->expires_at};
}

DeviceCredential DeviceRegistry::find_token(BytesView secret) const {
  constexpr auto token = DeviceCredential::Kind::token;
  DeviceCredential found = find(enrollment_token_id(secret));
  return found.kind == token ? found : DeviceCredential{{}, {}, token};
}

std::optional<DeviceCredential> DeviceRegistry::find_certificate(x509_st* certificate) const {
  DeviceCredential found = find(certificate_id(certificate));
  if (!found.name.empty() || authority_.is_issuer_of(certificate)) return found;
  // Anyone can change an ECDSA signature, and so the fingerprint, and keep it valid. An imported
  // certificate must not leave the registry that way.
  const Bytes key = public_key_id(certificate);
  const std::shared_lock lock{mutex_};
  return names_.contains(key) ? std::optional{found} : std::nullopt;
}

std::optional<DeviceCredential> DeviceRegistry::find_device(BytesView name) const {
  const std::shared_lock lock{mutex_};
  const auto found = identities_.find(name);
  if (found == identities_.end() || found->second.is_claim) return std::nullopt;
  if (found->second.certificates.empty()) return std::nullopt;
  DeviceCredential device{{}, found->first};
  device.is_active = last_to_expire(found->second) != nullptr;
  device.acl = acl_of(found->second);
  return device;
}

std::uint64_t DeviceRegistry::names_version() const {
  const std::shared_lock lock{mutex_};
  return names_version_;
}

bool DeviceRegistry::has_name(BytesView name) const {
  const std::shared_lock lock{mutex_};
  return identities_.contains(name);
}

std::size_t DeviceRegistry::size() const {
  const std::shared_lock lock{mutex_};
  return identities_.size();
}

Bytes DeviceRegistry::template_of(BytesView name) const {
  const std::shared_lock lock{mutex_};
  const auto found = identities_.find(name);
  return found != identities_.end() ? found->second.template_name : Bytes{};
}

std::optional<DeviceTemplate> DeviceRegistry::find_template(BytesView name) const {
  const std::shared_lock lock{mutex_};
  const auto found = templates_.find(name);
  return found != templates_.end() ? std::optional{found->second} : std::nullopt;
}

std::size_t DeviceRegistry::count_users(BytesView template_name) const {
  const std::shared_lock lock{mutex_};
  const auto uses_it = [&](const auto& each) { return each.second.template_name == template_name; };
  return static_cast<std::size_t>(std::count_if(identities_.begin(), identities_.end(), uses_it));
}

std::vector<ListedCertificate> DeviceRegistry::list(const CertificateQuery& query) const {
  const std::shared_lock lock{mutex_};
  std::set<std::pair<Bytes, Bytes>> of_name;
  if (const auto named = identities_.find(query.name); named != identities_.end()) {
    for (const RegisteredCertificate& each : named->second.certificates) {
      of_name.emplace(list_position(each), query.name);
    }
  }
  const auto& sorted = query.name.empty() ? by_expiry_ : of_name;
  std::vector<ListedCertificate> page;
  for (auto at = sorted.lower_bound({query.after, Bytes{}});
       at != sorted.end() && page.size() <= query.limit; ++at) {
    const auto& [position, name] = *at;
    if (position == query.after) continue;
    const DeviceIdentity& identity = identities_.at(name);
    const RegisteredCertificate& each =
        *std::ranges::find(identity.certificates, position, list_position);
    if (query.expires_by && each.expires_at > *query.expires_by) break;
    if (query.expires_by && &each != last_to_expire(identity)) continue;
    page.push_back({position, name, identity.template_name, identity.is_claim, each});
  }
  return page;
}

}  // namespace naru::broker
