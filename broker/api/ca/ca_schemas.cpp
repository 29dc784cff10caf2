// broker/api/ca/ca_schemas.cpp
#include "broker/api/schema/schema_tables.hpp"

// clang-format off
const std::initializer_list<naru::broker::BodySchema> naru::broker::ca_schemas{
  {"CertificateRequest", "A certificate to issue or import", R"(
    csr:str A signing request in PEM. Without one, the broker creates the key.
    certificate:str A certificate to import, in PEM
    template:str The identity's template
    claim:bool Whether it is a claim certificate, for provisioning
    expires_s:int Seconds until it expires)"},
  {"Certificate", "A certificate in the device CA's registry", R"(
    id!str Its SHA-256 fingerprint
    name!str Its device or claim
    claim!bool Whether it is a claim certificate
    template!str? The identity's template
    state!CertificateState
    imported!bool Whether it was imported
    created_at!int The time of its registration
    expires_at!int The time at which it expires
    revoked_at!int? The time of its revocation
    certificate:str When it is issued: the certificate in PEM
    private_key:str When it is issued without a CSR: the key in PEM
    missing:[int])"},
  {"Certificates", "A page of certificates, soonest expiry first", R"(
    ca!str? The CA's name
    certificates![Certificate]
    next!str?)"},
  {"CertificatesRevoked", "Certificates were revoked", R"(
    name!str Their device or claim
    revoked![str] Their ids
    missing:[int])"},
  {"EnrollmentTokenRequest", "A new one-time token", R"(
    template:str The device's template
    expires_s:int Seconds until it expires)"},
  {"EnrollmentToken", "A one-time token with which a device gets its certificate", R"(
    name!str The device
    token!str The secret
    expires_at!int The time at which it expires
    missing:[int])"},
  {"Template", "A provisioning template", R"(
    name:str Its name
    version:int With `with_version`: the value for `if_version`
    acl![str] The permissions of its devices
    device_name:str? The template of a new device's name
    lifetime_s:int? The lifetime of its certificates
    configuration:Object? Values that are sent to a new device
    missing:[int])"},
  {"Templates", "A page of templates", R"(
    templates![Template]
    next:str)"},
};
// clang-format on
