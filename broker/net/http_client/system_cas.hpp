// broker/net/http_client/system_cas.hpp
//
// OpenSSL takes the system's CAs from SSL_CERT_FILE, but libcurl reads a path that was fixed when
// it was compiled. Operators set the variable for a private CA, and the release archive sets it to
// the file of the system on which it runs.
//
// Edge: reads the environment. Any thread.
#pragma once

#include <cstdlib>

#include <curl/curl.h>

namespace naru::broker {

// Makes the transfer trust the CAs in SSL_CERT_FILE, if that is set.
inline void trust_system_cas(CURL* easy) {
  const char* const named = std::getenv("SSL_CERT_FILE");
  if (named != nullptr && *named != '\0') curl_easy_setopt(easy, CURLOPT_CAINFO, named);
}

}  // namespace naru::broker
