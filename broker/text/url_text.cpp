// broker/text/url_text.cpp
#include "broker/text/url_text.hpp"

#include <algorithm>

#include <boost/url/grammar/alpha_chars.hpp>
#include <boost/url/parse.hpp>

#include "broker/text/ascii_case.hpp"

namespace naru::broker {
namespace {

// Returns the scheme, the host and the port.
Bytes url_origin(const boost::urls::url_view& url) {
  return Bytes{url.scheme()}.append("://").append(BytesView{url.encoded_host_and_port()});
}

}  // namespace

Bytes url_without_secrets(BytesView url) {
  // libcurl accepts characters in a query that RFC 3986 does not.
  const auto parts = boost::urls::parse_uri(url.substr(0, url.find('?')));
  // Boost 1.81 reads "u:p@ss@host" as the host "ss" and the path "@host".
  if (!parts || !(parts->encoded_path().empty() || parts->is_path_absolute())) return "invalid URL";
  return url_origin(*parts).append(BytesView{parts->encoded_path()});
}

bool is_browser_origin(BytesView text) {
  const auto url = boost::urls::parse_uri(text);
  if (!url || url->encoded_host().empty() || url_origin(*url) != ascii_lower(text)) return false;
  // RFC 3986 allows more, such as the '*' of a wildcard in a host.
  return std::ranges::all_of(url->scheme(), boost::urls::grammar::alpha_chars) &&
         is_alphanumeric_or(text, "/.-_:[]") &&
         url->port() != (url->scheme() == "https" ? "443" : "80");
}

}  // namespace naru::broker
