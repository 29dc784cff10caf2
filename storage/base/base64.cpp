#include "storage/base/base64.hpp"

#include <algorithm>
#include <climits>

#include <openssl/evp.h>

#include "storage/base/check.hpp"

namespace naru {

Bytes encode_base64(BytesView bytes) {
  NARU_CHECK(bytes.size() <= INT_MAX / 4 * 3);
  Bytes text((bytes.size() + 2) / 3 * 4, '\0');  // OpenSSL also writes the terminating zero.
  EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                  reinterpret_cast<const unsigned char*>(bytes.data()),
                  static_cast<int>(bytes.size()));
  return text;
}

std::optional<Bytes> decode_base64(BytesView text) {
  if (text.empty()) return Bytes{};
  if (text.size() % 4 != 0 || text.size() > INT_MAX) return std::nullopt;
  Bytes bytes(text.size() / 4 * 3, '\0');
  if (EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                      reinterpret_cast<const unsigned char*>(text.data()),
                      static_cast<int>(text.size())) < 0) {
    return std::nullopt;
  }
  bytes.resize(bytes.size() - (text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0));
  // OpenSSL accepts white space at the ends, '=' anywhere, and stray bits in the last character.
  if (encode_base64(bytes) != text) return std::nullopt;
  return bytes;
}

Bytes encode_base64url(BytesView bytes) {
  Bytes text = encode_base64(bytes);
  while (text.ends_with('=')) text.pop_back();
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

std::optional<Bytes> decode_base64url(BytesView text) {
  if (text.contains('+') || text.contains('/') || text.contains('=')) return std::nullopt;
  Bytes standard{text};
  std::ranges::replace(standard, '-', '+');
  std::ranges::replace(standard, '_', '/');
  return decode_base64(standard.append((4 - text.size() % 4) % 4, '='));
}

}  // namespace naru
