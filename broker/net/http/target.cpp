#include "broker/net/http/target.hpp"

#include <algorithm>
#include <boost/url/encode.hpp>
#include <boost/url/parse.hpp>
#include <boost/url/rfc/pchars.hpp>
#include <boost/url/rfc/unreserved_chars.hpp>

namespace naru::broker {

namespace urls = boost::urls;

namespace {

// Boost.URL's segments() is not used, because it drops the "." of a path that begins with "/./".
std::vector<Bytes> decode_segments(BytesView encoded_path) {
  std::vector<Bytes> segments;
  if (encoded_path == "/") return segments;
  for (std::size_t slash = 0; slash != BytesView::npos;) {
    const std::size_t begin = slash + 1;
    slash = encoded_path.find('/', begin);
    segments.push_back(urls::pct_string_view{encoded_path.substr(begin, slash - begin)}.decode());
  }
  return segments;
}

}  // namespace

Result<Target> parse_target(BytesView target) {
  BytesView rest = target.substr(0, target.find('#'));
  Bytes escaped;
  if (rest.starts_with("http://")) {
    rest.remove_prefix(std::min(rest.find_first_of("/?", 7), rest.size()));
    if (!rest.starts_with('/')) escaped = "/";
  } else if (!rest.starts_with('/')) {
    return Error{Errc::invalid,
                 "'" + Bytes{target} + "' is not a valid path; it must begin with '/'"};
  }
  // Clients such as curl send UTF-8, '|' and '"' unescaped, which RFC 3986 does not allow.
  for (const char each : rest) {
    const auto byte = static_cast<unsigned char>(each);
    const bool is_allowed = urls::pchars(byte) || each == '/' || each == '?' || each == '%';
    escaped += is_allowed ? Bytes(1, each) : urls::encode({&each, 1}, urls::unreserved_chars);
  }
  const auto url = urls::parse_origin_form(escaped);
  if (!url)
    return Error{Errc::invalid, "'" + Bytes{target} + "': '%' must be followed by two hex digits"};
  Target parsed;
  parsed.path = decode_segments({url->encoded_path().data(), url->encoded_path().size()});
  urls::encoding_opts form;
  form.space_as_plus = true;
  for (const auto& each : url->encoded_params()) {
    if (each.key.empty() && !each.has_value) continue;
    Bytes name = each.key.decode(form);
    Bytes value = each.value.decode(form);
    if (const auto earlier = parsed.query.find(name); earlier != parsed.query.end()) {
      parsed.repeated.insert(name);
      if (earlier->second != value) parsed.conflicting.insert(name);
    }
    parsed.parameters.emplace_back(name, value);
    parsed.query.insert_or_assign(std::move(name), std::move(value));
  }
  return parsed;
}

Bytes write_path(const std::vector<Bytes>& path) {
  Bytes text;
  for (const Bytes& segment : path) text += '/' + urls::encode(segment, urls::unreserved_chars);
  return text;
}

}  // namespace naru::broker
