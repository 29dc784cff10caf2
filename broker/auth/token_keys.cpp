#include "broker/auth/token_keys.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include <openssl/bio.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>

#include "broker/auth/json_web_keys.hpp"
#include "broker/auth/text_file.hpp"
#include "broker/text/digest.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

namespace {

template <auto free>
struct Freer {
  template <class T>
  void operator()(T* thing) const {
    free(thing);
  }
};
using Verifier = std::shared_ptr<EVP_PKEY>;
using Bio = std::unique_ptr<BIO, Freer<BIO_free>>;
using Certificate = std::unique_ptr<X509, Freer<X509_free>>;
using Digest = std::unique_ptr<EVP_MD_CTX, Freer<EVP_MD_CTX_free>>;
using Signature = std::unique_ptr<ECDSA_SIG, Freer<ECDSA_SIG_free>>;

constexpr std::size_t secret_bytes_least = 32;  // RFC 7518, 3.2.
constexpr int rsa_bits_least = 2048;            // 3.3.
constexpr std::size_t p256_bytes = 32;          // Of each half of a signature.

const unsigned char* raw(BytesView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

Error fault(std::string text) { return {Errc::invalid, std::move(text)}; }

// One block between BEGIN and END lines.
struct Block {
  char* label = nullptr;
  char* header = nullptr;
  unsigned char* data = nullptr;
  long size = 0;

  Block() = default;
  Block(const Block&) = delete;
  Block& operator=(const Block&) = delete;
  ~Block() {
    OPENSSL_free(label);
    OPENSSL_free(header);
    OPENSSL_free(data);
  }
};

Verifier verifier_of(const Block& block) {
  const unsigned char* data = block.data;
  const std::string_view label = block.label;
  EVP_PKEY* key = nullptr;
  if (label == "PUBLIC KEY") key = d2i_PUBKEY(nullptr, &data, block.size);
  if (label == "RSA PUBLIC KEY") key = d2i_PublicKey(EVP_PKEY_RSA, nullptr, &data, block.size);
  if (label == "CERTIFICATE") {
    const Certificate certificate{d2i_X509(nullptr, &data, block.size)};
    if (certificate) key = X509_get_pubkey(certificate.get());
  }
  return {key, EVP_PKEY_free};
}

bool is_p256(const EVP_PKEY* key) {
  char group[32] = {};
  std::size_t size = 0;
  return EVP_PKEY_get_group_name(key, group, sizeof group, &size) == 1 &&
         std::string_view{group, size} == "prime256v1";
}

// JOSE has both halves of an ES256 signature side by side, OpenSSL wants them in ASN.1.
Bytes asn1_of(BytesView signature) {
  if (signature.size() != 2 * p256_bytes) return {};
  const Signature parts{ECDSA_SIG_new()};
  BIGNUM* const r = BN_bin2bn(raw(signature), p256_bytes, nullptr);
  BIGNUM* const s = BN_bin2bn(raw(signature.substr(p256_bytes)), p256_bytes, nullptr);
  if (!parts || ECDSA_SIG_set0(parts.get(), r, s) != 1) {
    BN_free(r);
    BN_free(s);
    return {};
  }
  unsigned char* encoded = nullptr;
  const int size = i2d_ECDSA_SIG(parts.get(), &encoded);
  if (size <= 0) return {};
  Bytes text{reinterpret_cast<const char*>(encoded), static_cast<std::size_t>(size)};
  OPENSSL_free(encoded);
  return text;
}

// The salt is as long as the hash: RFC 7518, 3.5.
bool use_pss_padding(EVP_PKEY_CTX* context) {
  return EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PSS_PADDING) > 0 &&
         EVP_PKEY_CTX_set_rsa_pss_saltlen(context, RSA_PSS_SALTLEN_DIGEST) > 0;
}

bool has_signed(EVP_PKEY* key, const TokenParts& token, BytesView signature) {
  const BytesView text = token.signed_text;
  EVP_PKEY_CTX* context = nullptr;  // Owned by the digest.
  const Digest digest{EVP_MD_CTX_new()};
  const bool right =
      digest && !signature.empty() &&
      EVP_DigestVerifyInit(digest.get(), &context, EVP_sha256(), nullptr, key) == 1 &&
      (token.algorithm != TokenAlgorithm::ps256 || use_pss_padding(context)) &&
      EVP_DigestVerify(digest.get(), raw(signature), signature.size(), raw(text), text.size()) == 1;
  ERR_clear_error();
  return right;
}

std::uint64_t name_of(BytesView key) { return std::hash<BytesView>{}(key) | 1; }

}  // namespace

Result<TokenKeys> TokenKeys::parse_secret(std::string_view text) {
  if (text.ends_with('\n')) text.remove_suffix(1);
  if (text.ends_with('\r')) text.remove_suffix(1);
  if (text.starts_with("-----BEGIN"))
    return fault("the file contains a PEM key: use jwt_key_file for it");
  if (text.size() < secret_bytes_least) {
    return fault(
        "the secret must have at least 32 bytes: generate one with 'openssl rand -hex 32'");
  }
  TokenKeys keys;
  keys.keys_.push_back({TokenAlgorithm::hs256, name_of(text), Bytes{text}, nullptr});
  return keys;
}

Result<TokenKeys::Key> TokenKeys::key_of(std::shared_ptr<evp_pkey_st> verifier) {
  Key key;
  const int kind = EVP_PKEY_get_base_id(verifier.get());
  if (kind == EVP_PKEY_RSA) {
    key.algorithm = TokenAlgorithm::rs256;
    key.also_ps256 = true;
    if (EVP_PKEY_get_bits(verifier.get()) < rsa_bits_least) {
      return fault("is an RSA key of less than 2048 bits");
    }
  } else if (kind == EVP_PKEY_EC && is_p256(verifier.get())) {
    key.algorithm = TokenAlgorithm::es256;
  } else {
    return fault("is neither an RSA key nor a P-256 key");
  }
  unsigned char* encoded = nullptr;
  const int size = i2d_PUBKEY(verifier.get(), &encoded);
  if (size <= 0) return fault("cannot be read");
  key.name = name_of({reinterpret_cast<const char*>(encoded), static_cast<std::size_t>(size)});
  OPENSSL_free(encoded);
  key.verifier = std::move(verifier);
  return key;
}

Result<TokenKeys> TokenKeys::parse_public(std::string_view text) {
  const Bio memory{BIO_new_mem_buf(text.data(), static_cast<int>(text.size()))};
  TokenKeys keys;
  while (true) {
    Block block;
    const std::string title = "block " + std::to_string(keys.keys_.size() + 1) + " ";
    if (PEM_read_bio(memory.get(), &block.label, &block.header, &block.data, &block.size) != 1) {
      const bool is_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
      ERR_clear_error();
      if (!is_end) return fault(title + "cannot be read");
      break;
    }
    const std::string_view label = block.label;
    if (label.find("PRIVATE") != label.npos) {
      return fault(title +
                   "is a private key, which only the issuer should have: extract the public key "
                   "with 'openssl pkey -pubout'");
    }
    Verifier verifier = verifier_of(block);
    auto key = verifier ? key_of(std::move(verifier)) : Result<Key>{fault("cannot be read")};
    ERR_clear_error();
    if (!key) return fault(title + key.error().text);
    keys.keys_.push_back(std::move(*key));
    if (keys.keys_.size() > limits::token_keys) return fault("the file contains too many keys");
  }
  if (keys.keys_.empty()) return fault("the file must contain public keys or certificates in PEM");
  return keys;
}

Result<TokenKeys> TokenKeys::parse_key_set(std::string_view text) {
  const auto encoded = public_keys_of_set(text);
  if (!encoded) return encoded.error();
  TokenKeys keys;
  for (const auto& [each, rsa_algorithm] : *encoded) {
    const unsigned char* data = raw(each);
    Verifier verifier{d2i_PUBKEY(nullptr, &data, static_cast<long>(each.size())), EVP_PKEY_free};
    auto key = verifier ? key_of(std::move(verifier)) : Result<Key>{Error{}};
    ERR_clear_error();
    if (!key) continue;
    key->algorithm = rsa_algorithm.value_or(key->algorithm);
    if (rsa_algorithm) key->also_ps256 = false;
    keys.keys_.push_back(std::move(*key));
  }
  return keys;
}

static Result<TokenKeys> load(const std::string& path,
                              Result<TokenKeys> (*parse)(std::string_view)) {
  const auto text = read_text(path, limits::token_key_file_bytes);
  return text ? parse(*text) : Result<TokenKeys>{text.error()};
}

Result<TokenKeys> TokenKeys::load_secret(const std::string& path) {
  return load(path, &parse_secret);
}

Result<TokenKeys> TokenKeys::load_public(const std::string& path) {
  return load(path, &parse_public);
}

std::uint64_t TokenKeys::signer_of(const TokenParts& token) const {
  const Bytes asn1 = token.algorithm == TokenAlgorithm::es256 ? asn1_of(token.signature) : Bytes{};
  for (const Key& key : keys_) {
    const bool takes_pss = key.also_ps256 && token.algorithm == TokenAlgorithm::ps256;
    if (key.algorithm != token.algorithm && !takes_pss) continue;
    bool right = false;
    switch (key.algorithm) {
      case TokenAlgorithm::hs256:
        right = is_same(hmac_sha256(key.secret, token.signed_text), token.signature);
        break;
      case TokenAlgorithm::rs256:
      case TokenAlgorithm::ps256:
        right = has_signed(key.verifier.get(), token, token.signature);
        break;
      case TokenAlgorithm::es256: right = has_signed(key.verifier.get(), token, asn1); break;
    }
    if (right) return key.name;
  }
  return 0;
}

bool TokenKeys::has(std::uint64_t signer) const {
  return std::ranges::any_of(keys_, [&](const Key& key) { return key.name == signer; });
}

bool TokenKeys::has_all_of(const TokenKeys& other) const {
  return std::ranges::all_of(other.keys_, [&](const Key& key) { return has(key.name); });
}

}  // namespace naru::broker
