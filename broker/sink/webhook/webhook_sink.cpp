// broker/sink/webhook/webhook_sink.cpp
#include "broker/sink/webhook/webhook_sink.hpp"

#include <algorithm>

#include "broker/rules/text_template.hpp"
#include "broker/sink/record_json.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

bool names_form_type(BytesView header_option) {
  const auto header = parse_header_option(ascii_lower(header_option));
  return header && header->first == "content-type" &&
         header->second.starts_with("application/x-www-form-urlencoded");
}

// Returns nothing if the option is not set, or is wrong.
std::optional<TextTemplate> read_body_template(ServiceSetup& setup) {
  if (setup.config.body_template.empty()) return std::nullopt;
  std::optional<KeyTemplate> parsed =
      setup.key_template("body_template", setup.config.body_template);
  if (!parsed) return std::nullopt;
  if (std::ranges::any_of(setup.config.headers, names_form_type))
    return TextTemplate::for_form(std::move(*parsed));
  Result<TextTemplate> made = TextTemplate::for_body(std::move(*parsed));
  if (made) return std::move(*made);
  setup.fail("body_template is wrong: " + made.error().text);
  return std::nullopt;
}

class Webhook final : public SinkService {
 public:
  explicit Webhook(ServiceSetup& setup)
      : stream_(setup.stream),
        url_(setup.url("url", true)),
        body_(read_body_template(setup)),
        limits_(setup.limits()) {
    limits_.has_idempotency_key = true;
    if (body_) limits_.records = 1;
  }

  ServiceTraits traits() const override {
    return {.target = url_.origin(),
            .limits = limits_,
            .reads_fields = body_ && !body_->fields().paths().empty()};
  }

  Result<void> encode(SinkPlace place, const SinkRecord& record, Bytes& out) const override {
    if (body_) {
      const Result<Bytes> filled = body_->fill(record.message->view());
      if (!filled) return Error{Errc::invalid, "body_template: " + filled.error().text};
      // Two records can have the same body, so the item starts with a line that tells them apart.
      out.append(record_id(stream_, place, record)).append("\n").append(*filled);
      return {};
    }
    append_identified_record(out, stream_, place, record);
    out.push_back('\n');
    return {};
  }

  BatchAttempt deliver(const ServiceIo& io, std::span<BatchItem> items) override {
    return judge_by_status(post(io, join_items(items), items.front().place.rewind), items);
  }

  Result<Bytes> test(const ServiceIo& io) override { return judge_empty_batch(post(io, {})); }

 private:
  // The key depends on the items alone, so a retry has the same key and another batch never has.
  // A rewind changes the key, or a receiver that remembers it would drop the batch.
  HttpReply post(const ServiceIo& io, BytesView items, RewindId rewind = 0) const {
    constexpr std::size_t key_bytes = 16;
    Bytes key = encode_hex(sha256(items).substr(0, key_bytes));
    if (rewind != 0) append_decimal(key += "-r", rewind);
    BytesView body = items;
    if (body_) take_until(body, '\n');
    return io.http.perform(
        {"POST", url_, {{"Content-Type", content_type()}, {"Idempotency-Key", key}}, body});
  }

  const char* content_type() const {
    if (!body_) return "application/x-ndjson";
    return body_->makes_json() ? "application/json" : "text/plain; charset=utf-8";
  }

  const Bytes stream_;
  const HttpUrl url_;
  const std::optional<TextTemplate> body_;
  BatchLimits limits_;
};

}  // namespace

// clang-format off
ServiceKind webhook_kind() {
  const ServiceOptions own = {
    service_option<&ServiceConfig::url>({.key = "url", .secret = true, .help = "URL that receives each batch as a POST of JSON lines. Only its host is shown, because the rest may hold a secret."}),
    service_option<&ServiceConfig::body_template>({.key = "body_template", .help = "Send each record in a request of its own, with this body. Each ${...} is an expression. A body that starts with { or [ is JSON."}),
  };
  return {"http", join_options({own, login_options(), batch_options({"500", "1M", "1"}), tls_options()}), make_service<Webhook>};
}
// clang-format on

}  // namespace naru::broker
