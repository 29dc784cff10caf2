// broker/auth/command_keys.cpp
#include "broker/auth/command_keys.hpp"

#include <array>

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

#include "broker/auth/pem_text.hpp"
#include "broker/auth/text_file.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "storage/base/base64.hpp"
#include "storage/base/check.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {
namespace {

constexpr BytesView signature_start = R"(,"signature":")", signature_end = R"("})";
constexpr std::size_t ed25519_key_bytes = 32, ed25519_signature_bytes = 64;
constexpr std::size_t signature_text_bytes = 88, key_id_bytes = 8;

auto new_signature_context() {
  return std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)>{EVP_MD_CTX_new(),
                                                                 &EVP_MD_CTX_free};
}

const unsigned char* octets_of(BytesView text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

}  // namespace

Result<CommandKey> CommandKey::adopt(evp_pkey_st* key) {
  CommandKey made;
  made.key_.reset(key, &EVP_PKEY_free);
  Bytes raw(ed25519_key_bytes, '\0');
  std::size_t size = raw.size();
  if (key == nullptr || EVP_PKEY_id(key) != EVP_PKEY_ED25519 ||
      EVP_PKEY_get_raw_public_key(key, reinterpret_cast<unsigned char*>(raw.data()), &size) != 1) {
    ERR_clear_error();
    return Error{Errc::invalid,
                 "expected an Ed25519 key in PEM without a passphrase: `openssl genpkey -algorithm "
                 "ed25519` makes a private key, and `openssl pkey -pubout` its public key"};
  }
  made.id_ = encode_hex(sha256(raw).substr(0, key_id_bytes));
  return made;
}

Result<CommandKey> CommandKey::load_private(const std::string& path) {
  const auto text = read_text(path, limits::token_key_file_bytes);
  if (!text) return text.error();
  return adopt(
      PEM_read_bio_PrivateKey(pem_source(*text).get(), nullptr, refuse_passphrase, nullptr));
}

Result<std::vector<CommandKey>> CommandKey::load_public(const std::string& path) {
  const auto text = read_text(path, limits::token_key_file_bytes);
  if (!text) return text.error();
  const auto source = pem_source(*text);
  std::vector<CommandKey> keys;
  while (true) {
    EVP_PKEY* const next = PEM_read_bio_PUBKEY(source.get(), nullptr, refuse_passphrase, nullptr);
    auto key = adopt(next);
    if (next == nullptr && !keys.empty()) return keys;
    if (!key) return key.error();
    keys.push_back(std::move(*key));
  }
}

Bytes CommandKey::sign(Bytes message) const {
  message.pop_back();
  message.append(R"(,"key_id":")").append(id_).push_back('"');
  Bytes signature(ed25519_signature_bytes, '\0');
  std::size_t size = signature.size();
  const auto context = new_signature_context();
  NARU_CHECK(EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, key_.get()) == 1);
  NARU_CHECK(EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()),
                            &size, octets_of(message), message.size()) == 1);
  return message.append(signature_start).append(encode_base64(signature)).append(signature_end);
}

bool CommandKey::has_signed(BytesView message) const {
  constexpr std::size_t tail = signature_start.size() + signature_text_bytes + signature_end.size();
  if (message.size() < tail || !message.ends_with(signature_end)) return false;
  const BytesView covered = message.substr(0, message.size() - tail);
  message.remove_prefix(covered.size());
  if (!message.starts_with(signature_start)) return false;
  const auto signature =
      decode_base64(message.substr(signature_start.size(), signature_text_bytes));
  const auto context = new_signature_context();
  const bool is_valid =
      signature &&
      EVP_DigestVerifyInit(context.get(), nullptr, nullptr, nullptr, key_.get()) == 1 &&
      EVP_DigestVerify(context.get(), octets_of(*signature), signature->size(), octets_of(covered),
                       covered.size()) == 1;
  ERR_clear_error();
  return is_valid;
}

}  // namespace naru::broker
