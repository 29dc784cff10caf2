// broker/api/login/staff_login.hpp
//
// StaffLogin serves the dashboard's single sign-on under /login, as the client of an OpenID
// provider:
//
//   POST /login/start     returns the provider's page, with a new state, nonce and PKCE verifier
//   POST /login/finish    exchanges the code, checks the ID token, and returns a credential
//   POST /login/refresh   returns the next credential
//   POST /login/end       ends the bearer token on all nodes, and revokes the refresh token
//
// The credential is the provider's own JWT, which the Authenticator checks like any other. The
// browser keeps everything else between two requests, so a login needs no particular node.
//
// Used on shard 0. One for each listener; create it with std::make_shared. An address can make 10
// requests a second, of 32 KiB each.
#pragma once

#include "broker/api/access/authenticator.hpp"
#include "broker/auth/openid.hpp"
#include "broker/calls/control.hpp"
#include "broker/config/login_config.hpp"
#include "broker/net/http/json_fields.hpp"
#include "broker/net/http_client/http_caller.hpp"
#include "storage/base/token_bucket.hpp"

namespace naru::broker {

class StaffLogin {
 public:
  using ProviderSource = std::function<Result<ProviderMetadata>()>;

  // The control, the mirror and the caller must outlive it.
  StaffLogin(Control& control, RecordMirror& mirror, LoginConfig config, ProviderSource provider,
             Authenticator authenticator, HttpCaller& caller)
      : control_(control),
        mirror_(mirror),
        config_(std::move(config)),
        provider_(std::move(provider)),
        authenticator_(std::move(authenticator)),
        caller_(caller) {}

  static bool has(const std::vector<Bytes>& path) { return path.size() == 2 && path[0] == "login"; }
  // Returns a refusal if the request's address has made too many.
  std::optional<HttpResponse> screen(const HttpRequest& request);
  // REQUIRES: has(request.path).
  awaitable<HttpResponse> answer(HttpRequest request);

 private:
  HttpResponse start(const HttpRequest& request, const ProviderMetadata& provider) const;
  awaitable<HttpResponse> finish(const HttpRequest* request, const ProviderMetadata* provider);
  awaitable<HttpResponse> refresh(const HttpRequest* request, const ProviderMetadata* provider);
  awaitable<HttpResponse> end(const HttpRequest* request, const ProviderMetadata* provider);

  // Adds the client's id and secret to the form. Errc::unavailable if there is no response.
  awaitable<Result<HttpAnswer>> post_form(Bytes url, Bytes form, Millis timeout);
  awaitable<Result<IssuedTokens>> request_tokens(const ProviderMetadata* provider, Bytes form);
  // Waits for the provider's keys if the token may be signed with a new one.
  awaitable<Result<Principal>> verify(Bytes token);
  awaitable<HttpResponse> grant(IssuedTokens tokens);
  // Succeeds if the token gives no access afterwards.
  // Returns the nodes that have not confirmed the logout.
  awaitable<Result<std::vector<std::uint16_t>>> end_token(Bytes token);
  // Returns true if the provider has revoked it.
  awaitable<bool> revoke(const ProviderMetadata* provider, Bytes refresh_token);

  Control& control_;
  RecordMirror& mirror_;
  const LoginConfig config_;
  ProviderSource provider_;
  Authenticator authenticator_;
  HttpCaller& caller_;
  RecentMap<Bytes, std::optional<TokenBucket>> requests_{4'096};  // By network.
};

}  // namespace naru::broker
