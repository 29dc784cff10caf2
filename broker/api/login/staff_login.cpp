// broker/api/login/staff_login.cpp
#include "broker/api/login/staff_login.hpp"

#include <atomic>

#include <nlohmann/json.hpp>

#include "broker/net/http/json_fields.hpp"
#include "broker/net/http/reply.hpp"
#include "broker/services/tokens/token_changes.hpp"
#include "broker/text/digest.hpp"
#include "storage/base/base64.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t login_bytes_max = std::size_t{32} * 1'024;
constexpr TokenBucket::Rate login_requests_per_second = 10;
constexpr Millis provider_timeout{5'000};
// A code or a refresh token is lost with the response. The dashboard waits 30 s in all.
constexpr Millis exchange_timeout{20'000};
constexpr std::uint64_t new_key_seconds = 12;  // KeySetFetcher asks at most every 10 s.

Bytes random_word() { return encode_base64url(random_bytes(32)); }

Bytes required_text(JsonFields& fields, const char* name) {
  Bytes text = fields.text(name).value_or("");
  fields.require(!text.empty(), Bytes{name} + " is required");
  return text;
}

// The dashboard ends a login at 401, and tries again after 503.
HttpResponse refuse_login(const Error& error) {
  return refuse(error.code == Errc::unavailable ? 503 : 401, error.text);
}

bool has_access(const Principal& principal) {
  return principal.role != Role::none && !principal.has_no_devices;
}

// Sends a GET if the form is empty. Errc::unavailable if there is no response.
// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<Result<HttpAnswer>> ask_provider(HttpCaller* caller, Bytes url, Bytes form,
                                           Millis timeout) {
  struct Exchange {
    HttpAnswer answer;
    std::atomic<bool> is_done{false};  // Set on the caller's thread, after `answer`.
  };
  const auto exchange = std::make_shared<Exchange>();
  HttpQuestion question{std::move(url), std::move(form), timeout, [exchange](HttpAnswer answer) {
                          exchange->answer = std::move(answer);
                          exchange->is_done = true;
                        }};
  question.body_type = "application/x-www-form-urlencoded";
  if (!caller->ask(std::move(question)))
    co_return Error{Errc::unavailable, "too many logins are pending; try again"};
  while (!exchange->is_done) {
    co_await Patience::pause();
  }
  if (exchange->answer.status != 0) co_return std::move(exchange->answer);
  co_return Error{Errc::unavailable,
                  "the identity provider does not respond: " + exchange->answer.fault};
}

}  // namespace

std::optional<HttpResponse> StaffLogin::screen(const HttpRequest& request) {
  if (request.method != "POST") {
    HttpResponse refusal = refuse(405, "a login takes POST; open the dashboard at /");
    refusal.allow = "POST";
    return refusal;
  }
  const Instant now = SystemClock{}.now();
  std::optional<TokenBucket>& bucket = requests_.put(request.peer.network);
  if (!bucket) bucket.emplace(login_requests_per_second, now);
  bucket->refill(login_requests_per_second, now);
  if (bucket->try_take()) return std::nullopt;
  return refuse(429, "too many logins from this address; try again");
}

// The provider compares redirect_uri with the addresses that are registered for the client.
HttpResponse StaffLogin::start(const HttpRequest& request, const ProviderMetadata& provider) const {
  JsonFields fields{request.body, "redirect_uri ask_again offline", R"({"redirect_uri":"..."})"};
  const Bytes redirect_uri = required_text(fields, "redirect_uri");
  const bool asks_again = fields.flag("ask_again").value_or(false);
  const bool can_add_offline =
      provider.offers_offline_access && config_.oidc_scope.find("offline_access") == Bytes::npos;
  const bool adds_offline = fields.flag("offline").value_or(false) && can_add_offline;
  if (const auto& error = fields.error()) return refuse(*error);
  const Bytes state = random_word(), nonce = random_word(), verifier = random_word();
  const Bytes& endpoint = provider.authorization_endpoint;
  const Bytes query = encode_form({
      {"response_type", "code"},
      {"client_id", config_.oidc_client_id},
      {"redirect_uri", redirect_uri},
      {"scope", config_.oidc_scope + (adds_offline ? " offline_access" : "")},
      {"state", state},
      {"nonce", nonce},
      {"code_challenge", encode_base64url(sha256(verifier))},
      {"code_challenge_method", "S256"},
      {"prompt", adds_offline ? "consent"
                 : asks_again ? "login"
                              : ""},
  });
  return reply({{"url", endpoint + (endpoint.find('?') == Bytes::npos ? '?' : '&') + query},
                {"state", state},
                {"nonce", nonce},
                {"verifier", verifier},
                {"can_add_offline", can_add_offline && !adds_offline}});
}

// NOLINTBEGIN(performance-unnecessary-value-param): coroutines.
awaitable<Result<HttpAnswer>> StaffLogin::post_form(Bytes url, Bytes form, Millis timeout) {
  form += '&' + encode_form({{"client_id", config_.oidc_client_id},
                             {"client_secret", config_.oidc_client_secret}});
  return ask_provider(&caller_, std::move(url), std::move(form), timeout);
}

awaitable<Result<IssuedTokens>> StaffLogin::request_tokens(const ProviderMetadata* provider,
                                                           Bytes form) {
  const Result<HttpAnswer> answer =
      co_await post_form(provider->token_endpoint, std::move(form), exchange_timeout);
  if (!answer) co_return answer.error();
  co_return parse_token_response(answer->status, answer->body);
}

// A code and a refresh token can be used only once, so the browser could not try again.
awaitable<Result<Principal>> StaffLogin::verify(Bytes token) {
  if (!authenticator_.is_of_staff(token))
    co_return Error{Errc::refused, "the token is not from oidc_issuer, or not for oidc_client_id"};
  if (TokenParts parts;
      decode_token(token, parts) == nullptr && parts.algorithm == TokenAlgorithm::hs256)
    co_return Error{
        Errc::refused,
        "the token is signed with HS256; give the client a signing key at the provider"};
  const Patience patience{HttpRequest{}, new_key_seconds};
  while (authenticator_.lacks_key(token, control_.wall()) && !patience.over()) {
    co_await Patience::pause(10);
  }
  co_return authenticator_.authenticate(token, control_.wall(), true);
}

// Keycloak has the roles in the access token. Other providers have an opaque one, or one that is
// meant for an API of their own.
awaitable<HttpResponse> StaffLogin::grant(IssuedTokens tokens) {
  Bytes credential = tokens.id_token.empty() ? tokens.access_token : tokens.id_token;
  Result<Principal> principal = co_await verify(credential);
  if (!principal) co_return refuse_login(principal.error());
  if (authenticator_.is_of_staff(tokens.access_token)) {
    Result<Principal> other =
        authenticator_.authenticate(tokens.access_token, control_.wall(), true);
    // A limit on devices that only the access token has must not get lost.
    if (other && has_access(*other) &&
        (!has_access(*principal) || (principal->devices.empty() && !other->devices.empty()))) {
      principal = std::move(other);
      credential = std::move(tokens.access_token);
    }
  }
  if (!has_access(*principal)) {
    const bool has_role = principal->role != Role::none;
    log(Severity::notice, "login_without_access",
        {{"caller", principal->name},
         {"see", has_role ? "jwt_devices_claim" : "jwt_role_claim and jwt_role_map"}});
    const Bytes name = principal->name.substr(principal->name.find(':') + 1);
    co_return refuse(403, name + (has_role ? " has no devices in Naru" : " has no role in Naru"));
  }
  const WallMillis now = control_.wall();
  const Json body = {
      {"token", credential},
      {"refresh_token", tokens.refresh_token},
      {"expires_in_ms", principal->valid_until - std::min(now, principal->valid_until)},
      {"role", name_of(principal->role)}};
  co_return reply(body);
}

awaitable<HttpResponse> StaffLogin::finish(const HttpRequest* request,
                                           const ProviderMetadata* provider) {
  JsonFields fields{request->body, "code verifier nonce redirect_uri iss", R"({"code":"..."})"};
  const Bytes code = required_text(fields, "code"), verifier = required_text(fields, "verifier");
  const Bytes nonce = required_text(fields, "nonce");
  const Bytes redirect_uri = required_text(fields, "redirect_uri");
  const Bytes issuer = fields.text("iss").value_or(config_.oidc_issuer);  // RFC 9207.
  if (const auto& error = fields.error()) co_return refuse(*error);
  if (issuer != config_.oidc_issuer) co_return refuse(401, "the answer is not from oidc_issuer");
  Bytes form = encode_form({{"grant_type", "authorization_code"},
                            {"code", code},
                            {"redirect_uri", redirect_uri},
                            {"code_verifier", verifier}});
  Result<IssuedTokens> tokens = co_await request_tokens(provider, std::move(form));
  if (!tokens) co_return refuse_login(tokens.error());
  const char* const fault = find_id_token_fault(tokens->id_token, config_.oidc_client_id, nonce);
  if (fault != nullptr) co_return refuse(401, fault);
  co_return co_await grant(std::move(*tokens));
}

awaitable<HttpResponse> StaffLogin::refresh(const HttpRequest* request,
                                            const ProviderMetadata* provider) {
  JsonFields fields{request->body, "refresh_token", R"({"refresh_token":"..."})"};
  const Bytes token = required_text(fields, "refresh_token");
  if (const auto& error = fields.error()) co_return refuse(*error);
  // A provider that hangs would use up the refresh token once it resumes, with nobody waiting for
  // the next one. So the token goes only to a provider that has just responded.
  Bytes discovery = discovery_url(config_.oidc_issuer);
  const Result<HttpAnswer> probe =
      co_await ask_provider(&caller_, std::move(discovery), Bytes{}, provider_timeout);
  if (!probe) co_return refuse_login(probe.error());
  Bytes form = encode_form({{"grant_type", "refresh_token"}, {"refresh_token", token}});
  Result<IssuedTokens> tokens = co_await request_tokens(provider, std::move(form));
  if (!tokens) co_return refuse_login(tokens.error());
  if (tokens->refresh_token.empty()) tokens->refresh_token = token;
  co_return co_await grant(std::move(*tokens));
}

// It continues if the browser leaves, as when the person closes the tab right after the logout.
awaitable<Result<std::vector<std::uint16_t>>> StaffLogin::end_token(Bytes token) {
  if (!authenticator_.is_of_staff(token))
    co_return Error{Errc::refused, "the request has no bearer token of a staff login"};
  const Result<Principal> principal = co_await verify(token);
  if (!principal && principal.error().code == Errc::unavailable) co_return principal.error();
  if (!principal && authenticator_.lacks_key(token, control_.wall()))
    co_return principal.error();  // Another node may have the key.
  if (!principal || !has_access(*principal)) co_return std::vector<std::uint16_t>{};
  Call call = own_call(&control_, &mirror_);
  co_return co_await log_out(std::move(call), std::move(token), principal->valid_until);
}

awaitable<bool> StaffLogin::revoke(const ProviderMetadata* provider, Bytes refresh_token) {
  if (refresh_token.empty() || provider->revocation_endpoint.empty()) co_return false;
  Bytes form = encode_form({{"token", refresh_token}, {"token_type_hint", "refresh_token"}});
  const Result<HttpAnswer> answer =
      co_await post_form(provider->revocation_endpoint, std::move(form), provider_timeout);
  if (answer && answer->status == 200) co_return true;
  log(Severity::warning, "login_not_revoked",
      {{"reason", answer ? "status " + std::to_string(answer->status) : answer.error().text}});
  co_return false;
}

// The token is in a header, because a node of release 0.5.0 refuses a body with another field.
awaitable<HttpResponse> StaffLogin::end(const HttpRequest* request,
                                        const ProviderMetadata* provider) {
  JsonFields fields{request->body, "refresh_token", R"({"refresh_token":"..."})"};
  Bytes refresh_token = fields.text("refresh_token").value_or("");
  const Bytes token{bearer_credential(request->authorization)};
  fields.require(!token.empty() || !refresh_token.empty(),
                 "a bearer token or refresh_token is required");
  if (const auto& error = fields.error()) co_return refuse(*error);
  const Result<std::vector<std::uint16_t>> ended = co_await end_token(token);
  Json body = Json::object();
  body["ended"] = static_cast<bool>(ended);
  if (ended && !ended->empty()) body["missing"] = *ended;
  if (!ended) body["reason"] = ended.error().text;
  if (!ended && authenticator_.is_of_staff(token))
    log(Severity::warning, "login_not_revoked", {{"reason", ended.error().text}});
  const bool is_revoked = co_await revoke(provider, std::move(refresh_token));
  body["revoked"] = is_revoked;
  co_return reply(body);
}

awaitable<HttpResponse> StaffLogin::answer(HttpRequest request) {
  if (request.body.size() > login_bytes_max) co_return refuse(413, "a login has at most 32 KiB");
  const Result<ProviderMetadata> provider = provider_();
  if (!provider) co_return refuse(503, provider.error().text);
  const Bytes& step = request.path[1];
  if (step == "start") co_return start(request, *provider);
  const auto run = step == "finish"    ? &StaffLogin::finish
                   : step == "refresh" ? &StaffLogin::refresh
                   : step == "end"     ? &StaffLogin::end
                                       : nullptr;
  if (run == nullptr) co_return refuse(404, "a login has no such step");
  co_return co_await (this->*run)(&request, &*provider);
}
// NOLINTEND(performance-unnecessary-value-param)

}  // namespace naru::broker
