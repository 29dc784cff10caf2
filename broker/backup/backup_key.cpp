// broker/backup/backup_key.cpp
#include "broker/backup/backup_key.hpp"

#include <openssl/evp.h>
#include <zstd.h>

#include <array>
#include <memory>
#include <optional>

#include "broker/auth/text_file.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "storage/base/check.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t object_head_bytes = 1 + sha256_bytes, object_tag_bytes = 16;

// Encrypts or decrypts `text` in place, and writes or checks `tag`.
bool apply_gcm(bool encrypts, BytesView key, BytesView name, Bytes& text, Bytes& tag) {
  const auto raw = [](BytesView bytes) {
    return reinterpret_cast<const unsigned char*>(bytes.data());
  };
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> owner{EVP_CIPHER_CTX_new(),
                                                                              EVP_CIPHER_CTX_free};
  EVP_CIPHER_CTX* const cipher = owner.get();
  constexpr std::array<unsigned char, 12> nonce{};
  auto* const out = reinterpret_cast<unsigned char*>(text.data());
  int size = 0;
  NARU_CHECK(cipher != nullptr);
  NARU_CHECK(EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), nullptr, raw(key), nonce.data(),
                               encrypts ? 1 : 0) == 1);
  NARU_CHECK(EVP_CipherUpdate(cipher, nullptr, &size, raw(name), static_cast<int>(name.size())) ==
             1);
  NARU_CHECK(EVP_CipherUpdate(cipher, out, &size, out, static_cast<int>(text.size())) == 1);
  const auto control_tag = [&](int action) {
    return EVP_CIPHER_CTX_ctrl(cipher, action, object_tag_bytes, tag.data()) == 1;
  };
  return (encrypts || control_tag(EVP_CTRL_GCM_SET_TAG)) &&
         EVP_CipherFinal_ex(cipher, out + size, &size) == 1 &&
         (!encrypts || control_tag(EVP_CTRL_GCM_GET_TAG));
}

Bytes compress_frame(BytesView content) {
  Bytes frame(ZSTD_compressBound(content.size()), '\0');
  const std::size_t size =
      ZSTD_compress(frame.data(), frame.size(), content.data(), content.size(), 1);
  NARU_CHECK(ZSTD_isError(size) == 0);
  frame.resize(size);
  return frame;
}

std::optional<Bytes> expand_frame(BytesView frame) {
  // The values for an error and for an unknown size are above the limit.
  const unsigned long long size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size > BackupKey::content_bytes_max) return std::nullopt;
  Bytes content(static_cast<std::size_t>(size), '\0');
  if (ZSTD_decompress(content.data(), content.size(), frame.data(), frame.size()) != size)
    return std::nullopt;
  return content;
}

Bytes checksum_of_frame(BytesView name, BytesView frame) {
  Sha256 sum;
  sum.add(name);
  sum.add(frame);
  return sum.finish();
}

}  // namespace

Result<BackupKey> BackupKey::read(const Bytes& path) {
  constexpr std::size_t file_bytes_max = 4096;
  const auto saved = read_text(path, file_bytes_max);
  if (!saved) return Error{saved.error().code, path + ": " + saved.error().text};
  const Result<Bytes> text = decode_saved_text(*saved);
  Bytes digits = text ? *text : Bytes{};
  std::erase_if(digits, [](char each) { return BytesView{" \t\r\n"}.contains(each); });
  std::optional<Bytes> secret = decode_hex(digits);
  if (secret && secret->size() == sha256_bytes) return BackupKey{std::move(*secret)};
  return Error{Errc::invalid,
               path + ": the key must be 64 hexadecimal digits, as from 'openssl rand -hex 32'"};
}

Bytes BackupKey::derive(BytesView purpose, BytesView input) const {
  return hmac_sha256(hmac_sha256(secret_, purpose), input);
}

Bytes BackupKey::id() const {
  return encrypts() ? "key-" + encode_hex(derive("id", "").substr(0, 6)) : "unencrypted";
}

Bytes BackupKey::digest_of(BytesView content) const {
  return encode_hex(encrypts() ? derive("digest", content) : sha256(content));
}

Bytes BackupKey::seal(BytesView name, BytesView content) const {
  NARU_CHECK(content.size() <= content_bytes_max);
  Bytes frame = compress_frame(content);
  if (!encrypts()) return '\0' + checksum_of_frame(name, frame) + frame;
  const Bytes salt = random_bytes(sha256_bytes);
  Bytes tag(object_tag_bytes, '\0');
  NARU_CHECK(apply_gcm(true, derive("object", salt), name, frame, tag));
  return '\1' + salt + frame + tag;
}

Result<Bytes> BackupKey::open(BytesView name, BytesView object) const {
  Error damaged{Errc::corrupt, Bytes{name} + " is damaged"};
  const std::size_t tag_size = encrypts() ? object_tag_bytes : 0;
  if (object.size() < object_head_bytes + tag_size || object.front() != (encrypts() ? '\1' : '\0'))
    return damaged;
  const BytesView head = object.substr(1, sha256_bytes);
  Bytes frame{object.substr(object_head_bytes, object.size() - object_head_bytes - tag_size)};
  Bytes tag{object.substr(object.size() - tag_size)};
  const bool is_intact = encrypts() ? apply_gcm(false, derive("object", head), name, frame, tag)
                                    : head == checksum_of_frame(name, frame);
  std::optional<Bytes> content = is_intact ? expand_frame(frame) : std::nullopt;
  if (!content) return damaged;
  return std::move(*content);
}

}  // namespace naru::broker
