// broker/api/api_guard.hpp
//
// ApiGuard decides whether a request on an `http_api` listener may run. It authenticates the
// caller, applies the rate limits, and checks the route's role and the caller's device pattern.
// It reports its refusals to the audit log.
//
// Used on shard 0. One for each listener; create it with std::make_shared. Bounded by 8,192 callers
// and addresses; beyond that, the oldest get a new allowance.
#pragma once

#include "broker/api/access/authenticator.hpp"
#include "broker/api/route_table.hpp"
#include "storage/base/rate_limit.hpp"
#include "storage/base/token_bucket.hpp"

namespace naru::broker {

class AuditLog;

class ApiGuard : public std::enable_shared_from_this<ApiGuard> {
 public:
  // A `request_rate` of 0 is no limit.
  ApiGuard(const Control& control, Authenticator authenticator, TokenBucket::Rate request_rate,
           AuditLog& audit, Bytes audit_stream)
      : control_(control),
        authenticator_(std::move(authenticator)),
        request_rate_(request_rate),
        audit_(audit),
        audit_stream_(std::move(audit_stream)) {}

  // A Screen. A long poll or event stream that it admits ends when its credential does.
  std::optional<HttpResponse> screen(HttpRequest& request);
  // For a request with an AWS signature, before its body is read. Checks only the access key.
  std::optional<HttpResponse> screen_signed(const HttpRequest& request);
  // Verifies the signature of `request`, and then treats `call` as screen() would.
  std::optional<HttpResponse> admit_signed(const HttpRequest& request, HttpRequest& call);
  // Counts a request that needs no credential. Returns a refusal if its network has made too many.
  std::optional<HttpResponse> count_anonymous(const HttpRequest& request) {
    return limit_rate(request.peer.network);
  }

 private:
  using Buckets = RecentMap<Bytes, std::optional<TokenBucket>>;

  std::optional<HttpResponse> screen_bearer(HttpRequest& request, const RouteRow* row);
  // Gives the refusal to the audit log, and returns it.
  std::optional<HttpResponse> audited(const HttpRequest& request, const RouteRow* row,
                                      std::optional<HttpResponse> refusal);
  std::optional<HttpResponse> limit_rate(const Bytes& key);
  // Sets `principal` from check(may_fail), or returns a refusal.
  std::optional<HttpResponse> authenticate(const HttpRequest& request,
                                           const std::function<Result<Principal>(bool)>& check,
                                           Principal& principal);
  // Applies the rate limit and the permissions, and sets the request's caller.
  std::optional<HttpResponse> admit(HttpRequest& request, const RouteRow* row, Principal principal);
  std::optional<HttpResponse> authorize(const HttpRequest& request, const RouteRow& row,
                                        const Principal& principal);
  HttpResponse deny(const HttpRequest& request, unsigned status, const Bytes& reason);

  const Control& control_;
  Authenticator authenticator_;
  const TokenBucket::Rate request_rate_;
  AuditLog& audit_;
  const Bytes audit_stream_;
  Buckets requests_{4'096};  // By caller, or without a credential by network.
  Buckets failures_{4'096};  // By network.
  RateLimit denial_log_{Seconds{60}};
};

}  // namespace naru::broker
