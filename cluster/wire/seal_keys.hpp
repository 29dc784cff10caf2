// cluster/wire/seal_keys.hpp
//
// Gives each cluster key the id by which datagrams and TLS handshakes name it.
//
// No IO. Any thread.
#pragma once

#include <vector>

#include "cluster/wire/seal.hpp"
#include "storage/base/crc32c.hpp"

namespace naru::cluster {

inline std::vector<SealKey> seal_keys(const std::vector<Bytes>& secrets) {
  std::vector<SealKey> keys;
  keys.reserve(secrets.size());
  for (const Bytes& secret : secrets) keys.push_back({crc32c(secret), secret});
  return keys;
}

}  // namespace naru::cluster
