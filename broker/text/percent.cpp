// broker/text/percent.cpp
#include "broker/text/percent.hpp"

#include <boost/url/encode.hpp>
#include <boost/url/pct_string_view.hpp>
#include <boost/url/rfc/unreserved_chars.hpp>

namespace naru::broker {

Bytes percent_encode(BytesView text, BytesView kept) {
  boost::urls::grammar::lut_chars plain = boost::urls::unreserved_chars;
  for (const char each : kept) plain = plain + each;
  return boost::urls::encode(text, plain);
}

std::optional<Bytes> percent_decode(BytesView text) {
  const auto encoded = boost::urls::make_pct_string_view(text);
  if (!encoded) return std::nullopt;
  return encoded->decode();
}

}  // namespace naru::broker
