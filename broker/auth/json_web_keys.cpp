// broker/auth/json_web_keys.cpp
#include "broker/auth/json_web_keys.hpp"

#include <algorithm>
#include <memory>

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/param_build.h>
#include <openssl/x509.h>
#include <nlohmann/json.hpp>

#include "broker/text/json/exact_json.hpp"
#include "storage/base/base64.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {
namespace {

using WebKey = nlohmann::ordered_json;
template <class Type>
using Owned = std::unique_ptr<Type, void (*)(Type*)>;

constexpr int key_set_depth_max = 16;
constexpr std::size_t coordinate_bytes = 32, modulus_bytes_max = 1'025, exponent_bytes_max = 8;

Bytes key_text(const WebKey& key, const char* name) {
  const auto found = key.find(name);
  return found != key.end() && found->is_string() ? found->get<Bytes>() : Bytes{};
}

// Some providers pad the values, which RFC 7515 forbids.
Bytes key_bytes(const WebKey& key, const char* name) {
  const Bytes text = key_text(key, name);
  return decode_base64url(BytesView{text}.substr(0, text.find('='))).value_or(Bytes{});
}

Owned<BIGNUM> big_number(BytesView bytes) {
  return {BN_bin2bn(reinterpret_cast<const unsigned char*>(bytes.data()),
                    static_cast<int>(bytes.size()), nullptr),
          BN_free};
}

// Returns an empty string if the parameters are not a key.
Bytes encode_public_key(const char* type, OSSL_PARAM_BLD* builder) {
  const Owned<OSSL_PARAM> parameters{OSSL_PARAM_BLD_to_param(builder), OSSL_PARAM_free};
  const Owned<EVP_PKEY_CTX> context{EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr),
                                    EVP_PKEY_CTX_free};
  EVP_PKEY* made = nullptr;
  if (!parameters || !context || EVP_PKEY_fromdata_init(context.get()) != 1 ||
      EVP_PKEY_fromdata(context.get(), &made, EVP_PKEY_PUBLIC_KEY, parameters.get()) != 1) {
    return {};
  }
  const Owned<EVP_PKEY> key{made, EVP_PKEY_free};
  Bytes encoded(static_cast<std::size_t>(std::max(0, i2d_PUBKEY(made, nullptr))), '\0');
  auto* out = reinterpret_cast<unsigned char*>(encoded.data());
  if (!encoded.empty()) i2d_PUBKEY(made, &out);
  return encoded;
}

Bytes rsa_key(const WebKey& key, OSSL_PARAM_BLD* builder) {
  const Bytes n = key_bytes(key, "n"), e = key_bytes(key, "e");
  if (n.empty() || e.empty() || n.size() > modulus_bytes_max || e.size() > exponent_bytes_max) {
    return {};
  }
  const Owned<BIGNUM> modulus = big_number(n), exponent = big_number(e);
  // With the exponent 1, every message is its own signature.
  if (!modulus || !exponent || BN_is_one(exponent.get()) == 1) return {};
  OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, modulus.get());
  OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, exponent.get());
  return encode_public_key("RSA", builder);
}

Bytes p256_key(const WebKey& key, OSSL_PARAM_BLD* builder) {
  const Bytes x = key_bytes(key, "x"), y = key_bytes(key, "y");
  if (key_text(key, "crv") != "P-256") return {};
  if (x.size() != coordinate_bytes || y.size() != coordinate_bytes) return {};
  const Bytes point = "\x04" + x + y;  // Uncompressed.
  OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, "prime256v1", 0);
  OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point.data(), point.size());
  return encode_public_key("EC", builder);
}

bool is_for_verifying(const WebKey& key, const char* algorithm) {
  const auto operations = key.find("key_ops");
  return (!key.contains("use") || key_text(key, "use") == "sig") &&
         (!key.contains("alg") || key_text(key, "alg") == algorithm) &&
         (operations == key.end() ||
          std::find(operations->begin(), operations->end(), "verify") != operations->end());
}

PublishedKey public_key_of(const WebKey& key) {
  const Owned<OSSL_PARAM_BLD> builder{OSSL_PARAM_BLD_new(), OSSL_PARAM_BLD_free};
  if (!builder || !key.is_object()) return {};
  const Bytes type = key_text(key, "kty");
  const bool is_rs256 = is_for_verifying(key, "RS256"), is_ps256 = is_for_verifying(key, "PS256");
  if (type == "RSA" && is_rs256 && is_ps256) return {rsa_key(key, builder.get())};
  if (type == "RSA" && (is_rs256 || is_ps256)) {
    return {rsa_key(key, builder.get()), is_rs256 ? TokenAlgorithm::rs256 : TokenAlgorithm::ps256};
  }
  if (type == "EC" && is_for_verifying(key, "ES256")) return {p256_key(key, builder.get())};
  return {};
}

}  // namespace

Result<std::vector<PublishedKey>> public_keys_of_set(BytesView text) {
  const auto set = parse_exact_json(text, key_set_depth_max);
  if (!set || !set->is_object() || !set->contains("keys") || !set->at("keys").is_array()) {
    return Error{Errc::invalid,
                 R"(the response is not a key set {"keys":[...]}; use the provider's jwks_uri)"};
  }
  std::vector<PublishedKey> keys;
  for (const WebKey& each : set->at("keys")) {
    PublishedKey key = public_key_of(each);
    ERR_clear_error();
    if (!key.der.empty()) keys.push_back(std::move(key));
    if (keys.size() > limits::token_keys) {
      return Error{Errc::invalid, "the key set has more than 16 signature keys"};
    }
  }
  return keys;
}

}  // namespace naru::broker
