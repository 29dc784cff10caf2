// broker/sink/service/service_transport.cpp
#include "broker/sink/service/service_transport.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "broker/net/aws/aws_documents.hpp"
#include "broker/sink/service/service_setup.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/time_text.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {
namespace {

void hide_secret(Bytes& text, BytesView secret) {
  constexpr std::size_t secret_bytes_min = 4;  // Hiding shorter ones would garble the text.
  constexpr BytesView mask = "(hidden)";
  if (secret.size() < secret_bytes_min) return;
  Bytes masked;
  BytesView rest = text;
  for (auto at = rest.find(secret); at != BytesView::npos; at = rest.find(secret)) {
    masked.append(rest.substr(0, at)).append(mask);
    rest.remove_prefix(at + secret.size());
  }
  if (!masked.empty()) text = masked.append(rest);
}

}  // namespace

Duration parse_retry_after(BytesView text, WallMillis now) {
  std::uint32_t seconds = 0;
  if (std::from_chars(text.begin(), text.end(), seconds).ptr == text.end()) return Seconds{seconds};
  const auto at = parse_time_text(text);
  return Millis{at ? std::max<std::int64_t>(*at - static_cast<std::int64_t>(now), 0) : 0};
}

AwsAccess aws_access_of(const ServiceConfig& config) {
  AwsAccess access = static_cast<const AwsAccess&>(config);
  if (access.region.empty()) access.region = "us-east-1";  // What other S3 servers expect.
  return access;
}

ServiceTransport::ServiceTransport(const ServiceConfig& config, Bytes signs_as,
                                   AwsCredentialCache& credentials,
                                   const Cancellation& cancellation)
    : session_({config.timeout, config.cafile, config.certfile, config.keyfile}, cancellation),
      region_(aws_access_of(config).region),
      signs_as_(std::move(signs_as)),
      credentials_(credentials) {
  for (const Bytes& line : config.headers) {
    if (auto header = parse_header_option(line)) headers_.push_back(std::move(*header));
  }
  if (!config.token.empty()) headers_.emplace_back("Authorization", "Token " + config.token);
  if (!config.username.empty()) {
    headers_.emplace_back("Authorization",
                          "Basic " + encode_base64(config.username + ':' + config.password));
  }
  for (const auto& [name, value] : headers_) secrets_.push_back(value.substr(value.rfind(' ') + 1));
  secrets_.push_back(config.password);
  if (const auto url = HttpUrl::parse(config.url); url && signs_as_.empty()) {
    secrets_.insert(secrets_.end(), {url->query, url->path});
  }
}

HttpReply ServiceTransport::perform(HttpCall call) {
  for (const auto& header : headers_) {
    const bool is_content_type = ascii_lower(header.first) == "content-type";
    std::erase_if(call.headers,
                  [&](const auto& own) { return is_content_type && own.first == "Content-Type"; });
  }
  call.headers.insert(call.headers.end(), headers_.begin(), headers_.end());
  Bytes session_token;
  if (!signs_as_.empty()) {
    const WallMillis now = SystemClock{}.wall();
    const auto credentials = credentials_.get(now);
    if (!credentials) return {0, credentials.error().text};
    sign_request(call, *credentials, {region_, signs_as_, now});
    session_token = credentials->token;
  }
  HttpReply reply = session_.perform(std::move(call));
  if (reply.is_success()) return reply;
  is_throttled_ = is_throttled_ || reply.status == 429;
  retry_after_ =
      std::max(retry_after_, parse_retry_after(reply.header("retry-after"), SystemClock{}.wall()));
  if (!signs_as_.empty() && reply.status >= 400 && reply.status <= 403) {
    const Bytes code = parse_aws_error(reply.body).code;
    if (reply.status != 400 || code.starts_with("ExpiredToken") || code.starts_with("Invalid") ||
        code.starts_with("UnrecognizedClient")) {
      credentials_.doubt();
    }
  }
  hide_secret(reply.body, session_token);
  for (const Bytes& secret : secrets_) hide_secret(reply.body, secret);
  return reply;
}

void ServiceTransport::add_asked_wait(BatchAttempt& attempt) {
  attempt.retry_after = std::exchange(retry_after_, {});
  attempt.is_throttled = std::exchange(is_throttled_, false);
}

}  // namespace naru::broker
