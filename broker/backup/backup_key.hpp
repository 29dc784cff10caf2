// broker/backup/backup_key.hpp
//
// BackupKey turns content into the object that a destination stores, and back. This is a stored
// format:
//
//   with a key      1 | salt 32 | AES-256-GCM of a zstd frame | tag 16
//   without a key   0 | SHA-256 of the name and the frame 32 | a zstd frame
//
// Each object has its own AES key, an HMAC-SHA256 of its random salt, so the nonce is constant. The
// object's name is authenticated, so an object cannot stand in for another.
//
// A value. Only read() does IO. Any thread.
#pragma once

#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

class BackupKey {
 public:
  static constexpr std::size_t content_bytes_max = std::size_t{8} << 20;

  BackupKey() = default;  // Checks objects, and does not encrypt them.
  explicit BackupKey(Bytes secret) : secret_(std::move(secret)) {}
  // The file has 64 hexadecimal digits.
  static Result<BackupKey> read(const Bytes& path);

  bool encrypts() const { return !secret_.empty(); }
  // Returns a public name of the key, or "unencrypted".
  Bytes id() const;
  // Returns 64 hexadecimal digits. With a key, they reveal nothing about the content.
  Bytes digest_of(BytesView content) const;

  // REQUIRES: `content` has at most content_bytes_max.
  Bytes seal(BytesView name, BytesView content) const;
  // Fails with Errc::corrupt unless this key has sealed the object under this name.
  Result<Bytes> open(BytesView name, BytesView object) const;

 private:
  Bytes derive(BytesView purpose, BytesView input) const;

  Bytes secret_;
};

}  // namespace naru::broker
