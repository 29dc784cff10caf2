// broker/sink/service/sink_service.cpp
#include "broker/sink/service/sink_service.hpp"

#include <algorithm>
#include <array>

namespace naru::broker {
namespace {

// Servers answer 400 when a request lacks TLS or a client certificate. These are the words of
// nginx, Apache, Go and Tomcat. A record must not cause a stall by having them echoed.
bool is_tls_complaint(const HttpReply& reply, std::span<const BatchItem> items) {
  constexpr auto phrases = std::to_array<BytesView>(
      {"plain HTTP", "SSL certificate", "HTTP request to an HTTPS server", "requires TLS"});
  return reply.status == 400 && std::ranges::any_of(phrases, [&](BytesView phrase) {
           const auto has_phrase = [&](BytesView text) {
             return text.find(phrase) != BytesView::npos;
           };
           return has_phrase(reply.body) &&
                  std::ranges::none_of(items, has_phrase, &BatchItem::data);
         });
}

}  // namespace

Bytes join_items(std::span<const BatchItem> items, BytesView open, BytesView separator,
                 BytesView close) {
  std::size_t size = open.size() + close.size();
  for (const BatchItem& item : items) size += item.data.size() + separator.size();
  Bytes body;
  body.reserve(size);
  body += open;
  for (const BatchItem& item : items) {
    body.append(&item == items.data() ? "" : separator).append(item.data);
  }
  body += close;
  return body;
}

BatchAttempt accept_all(std::span<BatchItem> items) {
  for (BatchItem& item : items) item.fate = BatchItem::Fate::delivered;
  return {};
}

BatchAttempt judge_by_status(const HttpReply& reply, std::span<BatchItem> items) {
  if (reply.is_success()) return accept_all(items);
  const bool blames_body = reply.status == 400 || reply.status == 413 || reply.status == 422;
  if (blames_body && !is_tls_complaint(reply, items)) return {describe_reply(reply), true};
  return {describe_reply(reply)};
}

Result<Bytes> judge_empty_batch(const HttpReply& reply) {
  if (reply.is_success()) return Bytes{"the service accepts an empty batch"};
  if (reply.status != 400 || is_tls_complaint(reply, {}))
    return Error{Errc::refused, describe_reply(reply)};
  return "the service is reachable and does not refuse the credentials; it rejects an empty batch "
         "with " +
         describe_reply(reply);
}

}  // namespace naru::broker
