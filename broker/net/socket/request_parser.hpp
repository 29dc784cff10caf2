// broker/net/socket/request_parser.hpp
//
// RequestParser is Beast's parser of one HTTP/1.1 request, with limits, for input in any pieces.
//
// Does no IO. Used on one thread. Include it from source files only: Beast is slow to compile.
#pragma once

#include <cstddef>
#include <cstdint>

#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include "storage/base/bytes.hpp"

namespace naru::broker {

class RequestParser : public boost::beast::http::request_parser<boost::beast::http::string_body> {
 public:
  RequestParser(std::uint32_t header_bytes_max, std::uint64_t body_bytes_max) {
    header_limit(header_bytes_max);
    body_limit(body_bytes_max);
  }

  // Returns the number of bytes consumed. After `need_more`, pass the rest again with more input.
  std::size_t put(BytesView input, boost::system::error_code& error) {
    // Beast 1.81 and 1.83 fail a wrong assertion on a part of this chunk (boostorg/beast#2861).
    constexpr BytesView last_chunk = "0\r\n\r\n";
    if (is_header_done() && chunked() && input.starts_with('0') &&
        input.size() < last_chunk.size()) {
      error = boost::beast::http::error::need_more;
      return 0;
    }
    return parser::put(boost::asio::buffer(input.data(), input.size()), error);
  }
};

}  // namespace naru::broker
