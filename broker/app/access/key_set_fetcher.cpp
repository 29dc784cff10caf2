// broker/app/access/key_set_fetcher.cpp
#include "broker/app/access/key_set_fetcher.hpp"

#include <algorithm>
#include <thread>

#include "broker/session/front/front.hpp"
#include "broker/text/url_text.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

constexpr Millis key_set_timeout{5'000};
// Any client can send a token with an unknown key, and must not flood the provider through us.
constexpr Millis urgent_interval{10'000};
constexpr Millis discovery_interval{3'600'000};

Result<BytesView> body_of(const HttpAnswer& response) {
  if (response.status == 0) return Error{Errc::io, response.fault};
  if (response.status != 200) return Error{Errc::io, "status " + std::to_string(response.status)};
  if (response.is_truncated) return Error{Errc::invalid, "the response is larger than 256 KiB"};
  return BytesView{response.body};
}

}  // namespace

void KeySetFetcher::start() {
  for (int round = 0; round < 2; ++round) {  // A discovery document names a further URL.
    tick();
    for (const auto& [url, source] : sources_) {
      while (source->is_fetching) std::this_thread::sleep_for(Millis{5});
    }
  }
}

void KeySetFetcher::tick() {
  std::map<std::string, Millis> urls = gate_.key_set_urls();
  if (const std::string issuer = gate_.staff_issuer(); !issuer.empty())
    urls.emplace(discovery_url(issuer), discovery_interval);
  std::erase_if(sources_, [&](const auto& each) { return !urls.contains(each.first); });
  const bool has_unknown_key = gate_.take_unknown_key();
  for (const auto& [url, interval] : urls) {
    std::shared_ptr<Source>& source = sources_[url];
    const bool is_new = !source;
    if (is_new) source = std::make_shared<Source>();
    if (has_unknown_key) source->is_urgent = true;
    const Millis wait = source->is_urgent ? std::min(interval, urgent_interval) : interval;
    if (is_new || (!source->is_fetching && clock_.now() >= source->fetched_at + wait)) {
      fetch(url, source);
    }
  }
}

void KeySetFetcher::fetch(const std::string& url, const std::shared_ptr<Source>& source) {
  if (!caller_) caller_ = std::make_unique<HttpCaller>(clock_);
  source->fetched_at = clock_.now();
  source->is_urgent = false;
  source->is_fetching = true;
  const auto on_response = [this, url, source](const HttpAnswer& response) {
    const bool is_discovery = url == discovery_url(gate_.staff_issuer());
    if (!(is_discovery ? use_provider(url, response) : use_key_set(url, response)))
      source->is_urgent = true;
    source->is_fetching = false;
  };
  if (!caller_->ask({url, {}, key_set_timeout, on_response})) source->is_fetching = false;
}

bool KeySetFetcher::use_provider(const std::string& url, const HttpAnswer& response) {
  const Result<BytesView> body = body_of(response);
  const Result<ProviderMetadata> provider =
      body ? parse_provider_metadata(*body, gate_.staff_issuer()) : body.error();
  if (!provider)
    log(Severity::warning, "oidc_not_discovered",
        {{"url", url}, {"reason", provider.error().text}});
  gate_.use_provider(provider);
  return provider.has_value();
}

bool KeySetFetcher::use_key_set(const std::string& url, const HttpAnswer& response) {
  const Result<BytesView> body = body_of(response);
  Result<TokenKeys> keys = body ? TokenKeys::parse_key_set(*body) : body.error();
  if (!keys) {
    log(Severity::warning, "jwks_not_fetched",
        {{"url", url_without_secrets(url)}, {"reason", keys.error().text}});
    return false;
  }
  if (keys->size() == 0) {
    log(Severity::warning, "jwks_empty",
        {{"url", url_without_secrets(url)}, {"reason", "it has no key for RS256, PS256 or ES256"}});
  }
  if (gate_.use_key_set(url, std::move(*keys))) {
    post_to_all(shards_, [](ShardCore& core) { core.front().reload(); });
  }
  return true;
}

}  // namespace naru::broker
