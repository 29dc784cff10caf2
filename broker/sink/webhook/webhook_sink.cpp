// broker/sink/webhook/webhook_sink.cpp
#include "broker/sink/webhook/webhook_sink.hpp"

#include "broker/sink/record_json.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"

namespace naru::broker {
namespace {

class Webhook final : public SinkService {
 public:
  explicit Webhook(ServiceSetup& setup)
      : stream_(setup.stream), url_(setup.url("url", true)), limits_(setup.limits()) {
    limits_.has_idempotency_key = true;
  }

  ServiceTraits traits() const override { return {url_.origin(), limits_}; }

  Result<void> encode(SinkPlace place, const SinkRecord& record, Bytes& out) const override {
    append_identified_record(out, stream_, place, record);
    out.push_back('\n');
    return {};
  }

  BatchAttempt deliver(const ServiceIo& io, std::span<BatchItem> items) override {
    return judge_by_status(post(io, join_items(items), items.front().place.rewind), items);
  }

  Result<Bytes> test(const ServiceIo& io) override { return judge_empty_batch(post(io, {})); }

 private:
  // The key depends on the body alone, so a retry has the same key and another batch never has.
  // A rewind changes the key, or a receiver that remembers it would drop the batch.
  HttpReply post(const ServiceIo& io, BytesView body, RewindId rewind = 0) const {
    constexpr std::size_t key_bytes = 16;
    Bytes key = encode_hex(sha256(body).substr(0, key_bytes));
    if (rewind != 0) append_decimal(key += "-r", rewind);
    return io.http.perform(
        {"POST", url_, {{"Content-Type", "application/x-ndjson"}, {"Idempotency-Key", key}}, body});
  }

  const Bytes stream_;
  const HttpUrl url_;
  BatchLimits limits_;
};

}  // namespace

// clang-format off
ServiceKind webhook_kind() {
  const ServiceOptions own = {
    service_option<&ServiceConfig::url>({.key = "url", .secret = true, .help = "URL that receives each batch as a POST of JSON lines. Only its host is shown, because the rest may hold a secret."}),
  };
  return {"http", join_options({own, login_options(), batch_options({"500", "1M", "1"}), tls_options()}), make_service<Webhook>};
}
// clang-format on

}  // namespace naru::broker
