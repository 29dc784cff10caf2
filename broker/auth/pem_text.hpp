// broker/auth/pem_text.hpp
//
// Helpers for OpenSSL's PEM functions, on text in memory. Any thread.
#pragma once

#include <memory>

#include <openssl/bio.h>

#include "storage/base/bytes.hpp"

namespace naru::broker {

using OwnedBio = std::unique_ptr<BIO, decltype(&BIO_free)>;

// The result views the text.
inline OwnedBio pem_source(BytesView text) {
  return {BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), &BIO_free};
}

// Without this callback, OpenSSL would ask on the terminal.
inline int refuse_passphrase(char* /*buffer*/, int /*size*/, int /*is_writing*/, void* /*data*/) {
  return -1;
}

}  // namespace naru::broker
