#include "broker/mqtt/transport/websocket_upgrade.hpp"

#include <algorithm>
#include <cstdint>

#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/rfc7230.hpp>
#include <boost/range/iterator_range_core.hpp>

#include "broker/text/ascii_case.hpp"
#include "storage/base/check.hpp"

namespace naru::transport {

namespace {

struct RefusalRow {
  UpgradeVerdict verdict;
  BytesView status;
  BytesView header;  // One more header line, or nothing.
  BytesView text;
};
using enum UpgradeVerdict;
// clang-format off
constexpr RefusalRow refusals[] = {
  {malformed,      "400 Bad Request", "", "not an HTTP/1.1 WebSocket upgrade request"},
  {wrong_origin,   "403 Forbidden", "", "this origin is not allowed: see websockets_origin"},
  {wrong_method,   "405 Method Not Allowed", "Allow: GET\r\n", "a WebSocket upgrade must use GET"},
  {wrong_protocol, "400 Bad Request", "", "the client must offer the subprotocol mqtt or mqttv3.1"},
  {no_upgrade,     "426 Upgrade Required", "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n", "this listener requires MQTT over WebSocket, version 13"},
  {too_large,      "431 Request Header Fields Too Large", "", "the request is too large"},
};
// clang-format on
constexpr BytesView subprotocols[] = {"mqtt", "mqttv3.1"};

const RefusalRow& row_of(UpgradeVerdict verdict) {
  const auto* const row = std::ranges::find(refusals, verdict, &RefusalRow::verdict);
  NARU_CHECK(row != std::end(refusals));
  return *row;
}

using broker::lower_letter;
namespace http = boost::beast::http;
using http::field;

// A list may be spread over several lines.
bool lists(const http::fields& headers, field name, BytesView word) {
  for (const auto& line : boost::make_iterator_range(headers.equal_range(name))) {
    // Alone, token_list would find "mqtt" in "mqtt/5".
    const bool is_list = http::validate_list(http::opt_token_list{line.value()});
    if (is_list && http::token_list{line.value()}.exists(word)) return true;
  }
  return false;
}

// Beast accepts HTTP/1.0, folded lines, and a repetition of these headers.
bool is_strict(BytesView head, const http::request_header<>& request) {
  constexpr field single[] = {field::host, field::origin, field::sec_websocket_key,
                              field::sec_websocket_version};
  return request.version() == 11 && !head.contains("\r\n ") && !head.contains("\r\n\t") &&
         std::ranges::all_of(single, [&](field name) { return request.count(name) <= 1; });
}

// base64 of 16 bytes. decode_base64() would also reject stray bits in the last character.
bool is_key(BytesView key) {
  return key.size() == 24 && key.ends_with("==") &&
         broker::is_alphanumeric_or(key.substr(0, 22), "+/");
}

UpgradeVerdict judge(const http::fields& headers, const std::vector<Bytes>& origins,
                     UpgradeRequest& out) {
  if (!lists(headers, field::upgrade, "websocket") ||
      !lists(headers, field::connection, "upgrade") ||
      headers[field::sec_websocket_version] != "13") {
    return no_upgrade;
  }
  const BytesView key = headers[field::sec_websocket_key], origin = headers[field::origin];
  if (headers.count(field::host) == 0 || !is_key(key)) return malformed;
  const bool may_ask =
      headers.count(field::origin) != 0 && std::ranges::find(origins, origin) != origins.end();
  if (!origins.empty() && !may_ask) return wrong_origin;
  const auto* const chosen = std::ranges::find_if(subprotocols, [&](BytesView each) {
    return lists(headers, field::sec_websocket_protocol, each);
  });
  if (chosen == std::end(subprotocols)) return wrong_protocol;
  out.key = key;
  out.subprotocol = *chosen;
  return accepted;
}

}  // namespace

UpgradeVerdict decode_upgrade(BytesView bytes, const std::vector<Bytes>& origins,
                              UpgradeRequest& out, std::size_t searched) {
  constexpr std::size_t method_bytes_checked = 32;
  constexpr BytesView end_of_head = "\r\n\r\n";
  const std::size_t from = searched - std::min(searched, end_of_head.size());
  const auto end = bytes.substr(0, upgrade_bytes_max).find(end_of_head, from);
  if (end == BytesView::npos) {
    if (bytes.size() >= upgrade_bytes_max) return too_large;
    // What does not begin with a method is not waited for to become a request.
    const auto is_letter = [](char c) { return lower_letter(c) >= 'a' && lower_letter(c) <= 'z'; };
    const BytesView start = bytes.substr(0, method_bytes_checked);
    const BytesView method = start.substr(0, start.find(' '));
    return std::ranges::all_of(method, is_letter) ? incomplete : malformed;
  }
  out.size = end + end_of_head.size();
  const BytesView head = bytes.substr(0, out.size);
  http::request_parser<http::empty_body> parser;
  parser.header_limit(upgrade_bytes_max);
  parser.body_limit(UINT64_MAX);  // A body is never read.
  boost::system::error_code error;
  parser.put(boost::asio::buffer(head.data(), head.size()), error);
  const http::request_header<>& request = parser.get();
  if (error || !is_strict(head, request)) return malformed;
  if (request.method() != http::verb::get) return wrong_method;
  if (request.count(field::upgrade) == 0) out.plain_get = BytesView{request.target()};
  out.forwarded_for.clear();
  for (const auto& line : boost::make_iterator_range(request.equal_range("X-Forwarded-For"))) {
    out.forwarded_for.append(BytesView{line.value()}).append(",");
  }
  return judge(request, origins, out);
}

Bytes upgrade_reply(BytesView accept, BytesView subprotocol) {
  Bytes reply = "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n";
  reply.append("Sec-WebSocket-Accept: ").append(accept).append("\r\n");
  reply.append("Sec-WebSocket-Protocol: ").append(subprotocol).append("\r\n\r\n");
  return reply;
}

Bytes upgrade_refusal(UpgradeVerdict verdict) {
  const RefusalRow& row = row_of(verdict);
  Bytes reply = "HTTP/1.1 ";
  reply.append(row.status).append("\r\n").append(row.header);
  reply.append("Connection: close\r\nContent-Type: text/plain\r\nContent-Length: ");
  reply.append(std::to_string(row.text.size() + 1)).append("\r\n\r\n");
  return reply.append(row.text).append("\n");
}

BytesView text_of(UpgradeVerdict verdict) { return row_of(verdict).text; }

}  // namespace naru::transport
