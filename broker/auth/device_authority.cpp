// broker/auth/device_authority.cpp
#include "broker/auth/device_authority.hpp"

#include <algorithm>
#include <array>
#include <filesystem>

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "broker/auth/certificate_fields.hpp"
#include "broker/auth/pem_text.hpp"
#include "broker/auth/text_file.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "storage/base/check.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {
namespace {

using SharedX509 = std::shared_ptr<X509>;
using SharedPkey = std::shared_ptr<EVP_PKEY>;
using OwnedTime = std::unique_ptr<ASN1_TIME, decltype(&ASN1_TIME_free)>;

constexpr std::int64_t day_seconds = 86'400;
constexpr WallMillis backdating = 3'600'000;  // For the nodes whose clocks are behind.
constexpr std::size_t common_name_bytes = 64, serial_bytes = 16, public_key_id_bytes = 16;

// Times are counted in days from 1970, because a 32-bit time_t ends in 2038.
void set_asn1_time(ASN1_TIME* time, WallMillis at) {
  const auto seconds = static_cast<std::int64_t>(at / 1000);
  NARU_CHECK(ASN1_TIME_adj(time, 0, static_cast<int>(seconds / day_seconds),
                           static_cast<long>(seconds % day_seconds)) != nullptr);
}

WallMillis expiry_of(const X509* certificate) {
  const OwnedTime epoch{ASN1_TIME_set(nullptr, 0), &ASN1_TIME_free};
  int days = 0, seconds = 0;
  if (ASN1_TIME_diff(&days, &seconds, epoch.get(), X509_get0_notAfter(certificate)) != 1) return 0;
  return static_cast<WallMillis>(std::max<std::int64_t>(days * day_seconds + seconds, 0)) * 1000;
}

template <class Write>
Bytes written_by(Write write) {
  const OwnedBio memory{BIO_new(BIO_s_mem()), &BIO_free};
  NARU_CHECK(memory && write(memory.get()) == 1);
  char* data = nullptr;
  const long size = BIO_get_mem_data(memory.get(), &data);
  return {data, static_cast<std::size_t>(size)};
}

Bytes private_key_text(const SharedPkey& key) {
  return written_by([&](BIO* out) {
    return PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  });
}

SharedPkey new_p256_key() {
  SharedPkey key{EVP_EC_gen("P-256"), &EVP_PKEY_free};
  NARU_CHECK(key != nullptr);
  return key;
}

SharedX509 read_x509(BytesView pem) {
  return {PEM_read_bio_X509(pem_source(pem).get(), nullptr, refuse_passphrase, nullptr),
          &X509_free};
}

Error wrong_pem(Bytes text) {
  ERR_clear_error();
  return {Errc::invalid, std::move(text)};
}

SignedCertificate summary_of(X509* certificate) {
  return {certificate_id(certificate), public_key_id(certificate), expiry_of(certificate),
          written_by([&](BIO* out) { return PEM_write_bio_X509(out, certificate); })};
}

// Leaves out weak keys, and those whose signatures take long to verify.
bool is_acceptable_key(EVP_PKEY* key) {
  if (EVP_PKEY_is_a(key, "RSA") == 1) {
    std::size_t exponent = 0;
    return EVP_PKEY_get_bits(key) >= 2048 && EVP_PKEY_get_bits(key) <= 4096 &&
           EVP_PKEY_get_size_t_param(key, OSSL_PKEY_PARAM_RSA_E, &exponent) == 1;
  }
  std::array<char, 32> curve{};
  if (EVP_PKEY_is_a(key, "EC") == 1)
    EVP_PKEY_get_group_name(key, curve.data(), curve.size(), nullptr);
  const BytesView name{curve.data()};
  return name == "prime256v1" || name == "secp384r1" || EVP_PKEY_is_a(key, "ED25519") == 1;
}

Result<SharedPkey> key_of_csr(BytesView pem) {
  const std::unique_ptr<X509_REQ, decltype(&X509_REQ_free)> request{
      PEM_read_bio_X509_REQ(pem_source(pem).get(), nullptr, refuse_passphrase, nullptr),
      &X509_REQ_free};
  if (!request)
    return wrong_pem(
        "expected a certificate request in PEM; `openssl req -inform der` converts DER");
  SharedPkey key{X509_REQ_get_pubkey(request.get()), &EVP_PKEY_free};
  if (!key || !is_acceptable_key(key.get())) {
    return wrong_pem("the CSR's key must be P-256, P-384, Ed25519, or RSA of 2048 to 4096 bits");
  }
  if (X509_REQ_verify(request.get(), key.get()) != 1) {
    return wrong_pem("the CSR is not signed with its own key");
  }
  return key;
}

struct CertificateTerms {
  BytesView common_name;
  EVP_PKEY* key = nullptr;
  WallMillis now = 0, expires_at = 0;
};

// Creates a self-signed CA certificate if `issuer` is null.
SignedCertificate sign_certificate(const CertificateTerms& terms, X509* issuer, EVP_PKEY* signer) {
  const SharedX509 owned{X509_new(), &X509_free};
  X509* const made = owned.get();
  Bytes serial = random_bytes(serial_bytes);
  serial[0] = static_cast<char>((serial[0] & 0x3f) | 0x40);  // Positive, and of one length.
  const BytesView name = terms.common_name.substr(0, common_name_bytes);
  NARU_CHECK(made != nullptr && X509_set_version(made, X509_VERSION_3) == 1);
  NARU_CHECK(ASN1_STRING_set(X509_get_serialNumber(made), serial.data(), serial_bytes) == 1);
  NARU_CHECK(X509_NAME_add_entry_by_NID(X509_get_subject_name(made), NID_commonName, MBSTRING_ASC,
                                        reinterpret_cast<const unsigned char*>(name.data()),
                                        static_cast<int>(name.size()), -1, 0) == 1);
  const bool is_authority = issuer == nullptr;
  if (is_authority) issuer = made;
  NARU_CHECK(X509_set_issuer_name(made, X509_get_subject_name(issuer)) == 1);
  NARU_CHECK(X509_set_pubkey(made, terms.key) == 1);
  set_asn1_time(X509_getm_notBefore(made), terms.now - std::min(terms.now, backdating));
  set_asn1_time(X509_getm_notAfter(made), terms.expires_at);
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, made, nullptr, nullptr, 0);
  const auto add = [&](int kind, const char* value) {
    X509_EXTENSION* const extension = X509V3_EXT_nconf_nid(nullptr, &context, kind, value);
    NARU_CHECK(extension != nullptr && X509_add_ext(made, extension, -1) == 1);
    X509_EXTENSION_free(extension);
  };
  add(NID_basic_constraints, is_authority ? "critical,CA:TRUE,pathlen:0" : "critical,CA:FALSE");
  add(NID_key_usage, is_authority ? "critical,keyCertSign,cRLSign" : "critical,digitalSignature");
  add(NID_subject_key_identifier, "hash");
  if (!is_authority) add(NID_ext_key_usage, "clientAuth");
  if (!is_authority) add(NID_authority_key_identifier, "keyid,issuer");
  const EVP_MD* const digest = EVP_PKEY_is_a(signer, "ED25519") == 1 ? nullptr : EVP_sha256();
  NARU_CHECK(X509_sign(made, signer, digest) > 0);
  return summary_of(made);
}

WallMillis end_of_lifetime(WallMillis now, Seconds lifetime) {
  return now + static_cast<WallMillis>(lifetime.count()) * 1000;
}

}  // namespace

Bytes certificate_id(const x509_st* certificate) {
  Bytes digest(sha256_bytes, '\0');
  X509_digest(certificate, EVP_sha256(), reinterpret_cast<unsigned char*>(digest.data()), nullptr);
  return encode_hex(digest);
}

Bytes public_key_id(const x509_st* certificate) {
  const ASN1_BIT_STRING* const key = X509_get0_pubkey_bitstr(certificate);
  const BytesView bytes{reinterpret_cast<const char*>(ASN1_STRING_get0_data(key)),
                        static_cast<std::size_t>(ASN1_STRING_length(key))};
  return encode_hex(sha256(bytes).substr(0, public_key_id_bytes));
}

Result<SignedCertificate> parse_certificate(BytesView pem) {
  const SharedX509 certificate = read_x509(pem);
  if (!certificate)
    return wrong_pem("expected a certificate in PEM; `openssl x509 -inform der` converts DER");
  return summary_of(certificate.get());
}

SignedCertificate DeviceAuthority::create(BytesView name, WallMillis now, Seconds lifetime) {
  const SharedPkey key = new_p256_key();
  SignedCertificate made =
      sign_certificate({name, key.get(), now, end_of_lifetime(now, lifetime)}, nullptr, key.get());
  made.private_key_pem = private_key_text(key);
  return made;
}

Result<DeviceAuthority> DeviceAuthority::load(const std::string& directory) {
  namespace fs = std::filesystem;
  std::array<Bytes, 2> texts{certificate_file, key_file};
  for (Bytes& each : texts) {
    auto text = read_text(fs::path{directory} / each, limits::token_key_file_bytes);
    if (!text) return Error{text.error().code, each + ": " + text.error().text};
    each = std::move(*text);
  }
  std::error_code ignored;
  const fs::perms mode = fs::status(fs::path{directory} / key_file, ignored).permissions();
  if ((mode & (fs::perms::others_read | fs::perms::others_write)) != fs::perms::none) {
    return Error{Errc::refused, "every user has access to ca.key; chmod 600 it"};
  }
  return parse(texts[0], texts[1]);
}

Result<DeviceAuthority> DeviceAuthority::parse(BytesView certificate_pem, BytesView key_pem) {
  DeviceAuthority made;
  made.certificate_ = read_x509(certificate_pem);
  X509* const certificate = made.certificate_.get();
  if (certificate == nullptr || X509_check_ca(certificate) == 0) {
    return wrong_pem("ca.crt is not the certificate of a CA in PEM; `naru ca init` makes one");
  }
  made.key_.reset(
      PEM_read_bio_PrivateKey(pem_source(key_pem).get(), nullptr, refuse_passphrase, nullptr),
      &EVP_PKEY_free);
  if (!made.key_ || X509_check_private_key(certificate, made.key_.get()) != 1) {
    return wrong_pem("ca.key is not the key of ca.crt, in PEM and without a passphrase");
  }
  if (!is_acceptable_key(made.key_.get())) {
    return wrong_pem("ca.key must be P-256, P-384, Ed25519, or RSA of 2048 to 4096 bits");
  }
  X509_up_ref(certificate);
  made.name_ = PeerCertificate{certificate}.subject();
  made.pem_ = summary_of(certificate).pem;
  made.secret_ = hmac_sha256(private_key_text(made.key_), "device CA secret");
  return made;
}

Result<SignedCertificate> DeviceAuthority::issue(BytesView common_name,
                                                 const std::optional<Bytes>& csr, WallMillis now,
                                                 Seconds lifetime) const {
  const WallMillis limit = expiry_of(certificate_.get());
  if (limit <= now) return Error{Errc::busy, "the certificate of the device CA has expired"};
  const Result<SharedPkey> key = csr ? key_of_csr(*csr) : new_p256_key();
  if (!key) return key.error();
  SignedCertificate made = sign_certificate(
      {common_name, key->get(), now, std::min(end_of_lifetime(now, lifetime), limit)},
      certificate_.get(), key_.get());
  if (!csr) made.private_key_pem = private_key_text(*key);
  return made;
}

bool DeviceAuthority::is_issuer_of(const x509_st* certificate) const {
  return X509_NAME_cmp(X509_get_issuer_name(certificate),
                       X509_get_subject_name(certificate_.get())) == 0;
}

}  // namespace naru::broker
