// broker/services/provisioning/device_identity.cpp
#include "broker/services/provisioning/device_identity.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/net/http/json_fields.hpp"
#include "broker/text/ascii_case.hpp"

namespace naru::broker {
namespace {

constexpr WallMillis any_time = ~WallMillis{0};

Json certificate_record(const RegisteredCertificate& certificate) {
  Json record{{"id", certificate.id},
              {"key", certificate.key_id},
              {"created_at", certificate.created_at},
              {"expires_at", certificate.expires_at}};
  if (certificate.revoked_at != 0) record["revoked_at"] = certificate.revoked_at;
  if (certificate.is_imported) record["imported"] = true;
  return record;
}

}  // namespace

Result<void> check_ca_name(BytesView name) {
  constexpr std::size_t bytes_max = 128;
  if (!name.empty() && name.size() <= bytes_max && !name.starts_with('.') &&
      is_alphanumeric_or(name, "_:.@-")) {
    return {};
  }
  return Error{Errc::invalid,
               "a name must be 1 to 128 letters, digits and characters of '_:.@-', and must not "
               "start with a dot"};
}

const RegisteredCertificate* DeviceIdentity::find(BytesView id) const {
  const auto found = std::ranges::find(certificates, id, &RegisteredCertificate::id);
  return found == certificates.end() ? nullptr : &*found;
}

Result<void> DeviceIdentity::add(const RegisteredCertificate& certificate,
                                 std::optional<BytesView> kept) {
  if (const RegisteredCertificate* const same = find(certificate.id)) {
    if (same->revoked_at == 0) return {};
    return Error{Errc::refused, "this certificate has been revoked"};
  }
  const WallMillis now = certificate.created_at;
  const auto drop_first = [&](auto&& is_dispensable) {
    // An imported certificate that is not registered may be accepted through its own CA.
    const auto found = std::ranges::find_if(certificates, [&](const RegisteredCertificate& each) {
      return (!each.is_imported || each.expires_at <= now) && is_dispensable(each);
    });
    if (certificates.size() >= certificates_max && found != certificates.end()) {
      certificates.erase(found);
    }
  };
  drop_first([&](const RegisteredCertificate& each) { return !each.is_valid(now); });
  if (kept) drop_first([&](const RegisteredCertificate& each) { return each.id != *kept; });
  if (certificates.size() >= certificates_max) {
    return Error{Errc::busy, "this name has 4 certificates; revoke one, or remove the name"};
  }
  certificates.push_back(certificate);
  return {};
}

Result<void> DeviceIdentity::enroll(const DeviceCredential& requester,
                                    const RegisteredCertificate& certificate) {
  if (requester.kind == DeviceCredential::Kind::device) return add(certificate, requester.id);
  if (requester.kind == DeviceCredential::Kind::token && token && token->key_id.empty()) {
    token->key_id = certificate.key_id;
    return add(certificate, BytesView{});
  }
  // The response to a first attempt may have been lost. Another certificate for the same key is of
  // use only to the device that has the key.
  const bool is_retry = !is_claim && std::ranges::any_of(certificates, [&](const auto& each) {
    return each.key_id == certificate.key_id && each.is_valid(certificate.created_at);
  });
  if (is_retry) return add(certificate);
  if (requester.kind == DeviceCredential::Kind::token) {
    return Error{Errc::refused, "the one-time token has been used"};
  }
  return Error{Errc::busy, "there is already a device with this name"};
}

std::vector<Bytes> DeviceIdentity::revoke(BytesView id, WallMillis now) {
  std::vector<Bytes> ids;
  for (RegisteredCertificate& each : certificates) {
    if (!id.empty() && each.id != id) continue;
    if (each.revoked_at == 0) each.revoked_at = now;
    ids.push_back(each.id);
  }
  if (id.empty()) token.reset();
  return ids;
}

Bytes encode_certificate(const RegisteredCertificate& certificate) {
  return dump(certificate_record(certificate));
}

Bytes encode_identity(const DeviceIdentity& identity) {
  Json record{{"certificates", Json::array()}};
  for (const RegisteredCertificate& each : identity.certificates) {
    record["certificates"].push_back(certificate_record(each));
  }
  if (identity.is_claim) record["claim"] = true;
  if (!identity.template_name.empty()) record["template"] = identity.template_name;
  if (const auto& token = identity.token) {
    record["token"] = {
        {"id", token->id}, {"expires_at", token->expires_at}, {"key", token->key_id}};
  }
  return dump(record);
}

std::optional<RegisteredCertificate> decode_certificate(BytesView json) {
  JsonFields fields{json, "id key created_at expires_at revoked_at imported", {}};
  RegisteredCertificate certificate{fields.text("id").value_or(""),
                                    fields.text("key").value_or(""),
                                    fields.number("created_at", 0, any_time).value_or(0),
                                    fields.number("expires_at", 0, any_time).value_or(0),
                                    fields.number("revoked_at", 1, any_time).value_or(0),
                                    fields.flag("imported").value_or(false)};
  if (fields.error() || certificate.id.empty() || certificate.key_id.empty()) return std::nullopt;
  return certificate;
}

std::optional<DeviceIdentity> decode_identity(BytesView json) {
  JsonFields fields{json, "certificates claim template token", {}};
  DeviceIdentity identity{fields.flag("claim").value_or(false),
                          fields.text("template").value_or("")};
  const Json* const certificates = fields.find("certificates");
  if (fields.error() || certificates == nullptr || !certificates->is_array()) return std::nullopt;
  for (const Json& each : *certificates) {
    auto certificate = decode_certificate(dump(each));
    if (!certificate) return std::nullopt;
    identity.certificates.push_back(std::move(*certificate));
  }
  if (const Json* const stored = fields.find("token")) {
    JsonFields token{dump(*stored), "id expires_at key", {}};
    identity.token = {token.text("id").value_or(""),
                      token.number("expires_at", 0, any_time).value_or(0),
                      token.text("key").value_or("")};
    if (token.error()) return std::nullopt;
  }
  return identity;
}

}  // namespace naru::broker
