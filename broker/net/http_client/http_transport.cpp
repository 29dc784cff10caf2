// broker/net/http_client/http_transport.cpp
#include "broker/net/http_client/http_transport.hpp"

#include <algorithm>
#include <memory>

#include <curl/curl.h>

#include "broker/text/utf8.hpp"

namespace naru::broker {
namespace {

BytesView meaning_of_status(int status) {
  if (status >= 300 && status < 400) return " (redirects are not followed)";
  switch (status) {
    case 401: return " (credentials missing or wrong)";
    case 403: return " (access denied)";
    case 404: return " (not found)";
    case 413: return " (too large)";
    case 429: return " (throttled)";
    default: return "";
  }
}

}  // namespace

Result<HttpUrl> HttpUrl::parse(const Bytes& text) {
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parsed{curl_url(), &curl_url_cleanup};
  const auto part = [&](CURLUPart which, unsigned flags = 0) {
    char* value = nullptr;
    if (curl_url_get(parsed.get(), which, &value, flags) != CURLUE_OK) return Bytes{};
    const std::unique_ptr<char, decltype(&curl_free)> owner{value, &curl_free};
    return Bytes{value};
  };
  const bool is_url = curl_url_set(parsed.get(), CURLUPART_URL, text.c_str(), 0) == CURLUE_OK;
  HttpUrl url{part(CURLUPART_SCHEME), part(CURLUPART_HOST), part(CURLUPART_HOST),
              part(CURLUPART_PATH), part(CURLUPART_QUERY)};
  if (!is_url || (url.scheme != "http" && url.scheme != "https")) {
    return Error{Errc::invalid,
                 "expected http://HOST[:PORT] or https://HOST[:PORT], without spaces"};
  }
  if (!part(CURLUPART_USER).empty() || !part(CURLUPART_PASSWORD).empty()) {
    return Error{Errc::invalid, "a URL must not contain a user name or password"};
  }
  if (const Bytes port = part(CURLUPART_PORT, CURLU_NO_DEFAULT_PORT); !port.empty()) {
    url.authority += ":" + port;
  }
  return url;
}

HttpUrl HttpUrl::below(BytesView subpath, Bytes new_query) const {
  HttpUrl url{scheme, host, authority, path, std::move(new_query)};
  if (url.path.ends_with('/')) url.path.pop_back();
  url.path += subpath;
  return url;
}

BytesView HttpReply::header(BytesView name) const {
  const auto found = std::ranges::find(headers, name, &HttpHeaders::value_type::first);
  return found == headers.end() ? BytesView{} : BytesView{found->second};
}

Bytes describe_reply(const HttpReply& reply, BytesView detail) {
  if (reply.status == 0) return reply.fault;
  Bytes text = "HTTP " + std::to_string(reply.status);
  text += meaning_of_status(reply.status);
  const Bytes excerpt = printable_excerpt(detail);
  return excerpt.empty() ? text : text + ": " + excerpt;
}

Bytes printable_excerpt(BytesView text) {
  constexpr std::size_t excerpt_bytes = 300;
  std::size_t size = std::min(text.size(), excerpt_bytes);
  while (size != 0 && size < text.size() && (text[size] & 0xc0) == 0x80) --size;
  const bool is_utf8 = broker::is_utf8(text.substr(0, size));
  Bytes out;
  for (const char c : text.substr(0, size)) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte > ' ' && byte != 0x7f) {
      out.push_back(byte < 0x80 || is_utf8 ? c : '?');
    } else if (!out.empty() && out.back() != ' ') {
      out.push_back(' ');
    }
  }
  if (out.ends_with(' ')) out.pop_back();
  return size < text.size() ? out + "..." : out;
}

}  // namespace naru::broker
