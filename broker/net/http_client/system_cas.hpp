// broker/net/http_client/system_cas.hpp
//
// libcurl reads the system's CAs from a path that was fixed when it was compiled. The release
// archive takes it to systems that keep them elsewhere, and names their file in SSL_CERT_FILE.
//
// Edge: checks for a file. Any thread.
#pragma once

#include <cstdlib>

#include <curl/curl.h>
#include <unistd.h>

namespace naru::broker {

// Makes the transfer trust the CAs in SSL_CERT_FILE if libcurl's own file is missing.
inline void trust_system_cas(CURL* easy) {
  const char* const compiled = curl_version_info(CURLVERSION_NOW)->cainfo;
  const char* const named = std::getenv("SSL_CERT_FILE");
  if (named != nullptr && compiled != nullptr && ::access(compiled, R_OK) != 0)
    curl_easy_setopt(easy, CURLOPT_CAINFO, named);
}

}  // namespace naru::broker
