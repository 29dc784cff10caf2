// broker/auth/device_authority.hpp
//
// DeviceAuthority is the device CA's certificate and private key. It signs client certificates and
// keeps no record of them.
//
// Any thread; it never changes. load() reads files. OpenSSL stays in device_authority.cpp.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/result.hpp"

struct evp_pkey_st;
struct x509_st;

namespace naru::broker {

// A certificate and what the registry stores of it.
struct SignedCertificate {
  Bytes id;      // See certificate_id().
  Bytes key_id;  // The same for all certificates of one public key.
  WallMillis expires_at = 0;
  Bytes pem;
  Bytes private_key_pem{};  // Empty unless the key was made together with the certificate.
};

// Returns the SHA-256 fingerprint in hexadecimal.
Bytes certificate_id(const x509_st* certificate);
Bytes public_key_id(const x509_st* certificate);
Result<SignedCertificate> parse_certificate(BytesView pem);

class DeviceAuthority {
 public:
  static constexpr const char* certificate_file = "ca.crt";
  static constexpr const char* key_file = "ca.key";

  // Makes a self-signed CA with a P-256 key.
  static SignedCertificate create(BytesView name, WallMillis now, Seconds lifetime);
  // Fails if every user can read or write the key file.
  static Result<DeviceAuthority> load(const std::string& directory);
  static Result<DeviceAuthority> parse(BytesView certificate_pem, BytesView key_pem);

  // Certifies the key of the CSR, or a new P-256 key. Nothing else is taken from a CSR. The
  // certificate does not outlive the CA's. Errc::invalid means that the CSR is wrong.
  Result<SignedCertificate> issue(BytesView common_name, const std::optional<Bytes>& csr,
                                  WallMillis now, Seconds lifetime) const;
  // Compares names only. TLS verifies the signature.
  bool is_issuer_of(const x509_st* certificate) const;

  const Bytes& name() const { return name_; }
  const Bytes& pem() const { return pem_; }
  // Derived from the private key, so it is the same on all nodes.
  const Bytes& secret() const { return secret_; }

 private:
  std::shared_ptr<x509_st> certificate_;
  std::shared_ptr<evp_pkey_st> key_;
  Bytes name_, pem_, secret_;
};

}  // namespace naru::broker
