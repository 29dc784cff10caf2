// broker/api/api_guard.cpp
#include "broker/api/api_guard.hpp"

#include "broker/calls/control.hpp"
#include "broker/services/audit/audit_log.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

constexpr TokenBucket::Rate failed_logins_per_second = 10;

TokenBucket& refilled(std::optional<TokenBucket>& bucket, TokenBucket::Rate rate) {
  const Instant now = SystemClock{}.now();
  if (!bucket) bucket.emplace(rate, now);
  bucket->refill(rate, now);
  return *bucket;
}

}  // namespace

std::optional<HttpResponse> ApiGuard::screen(HttpRequest& request) {
  const RouteRow* const row = choose_route(request.method, request.path).row;
  return audited(request, row, screen_bearer(request, row));
}

std::optional<HttpResponse> ApiGuard::audited(const HttpRequest& request, const RouteRow* row,
                                              std::optional<HttpResponse> refusal) {
  if (refusal && row != nullptr && row->role != Role::peer)
    audit_.record_denial(request, row->operation.id, refusal->status);
  return refusal;
}

std::optional<HttpResponse> ApiGuard::screen_bearer(HttpRequest& request, const RouteRow* row) {
  const BytesView credential = bearer_credential(request.authorization);
  const bool is_open = row != nullptr && row->role == Role::none;
  if (is_open || credential.empty()) {
    auto refusal = count_anonymous(request);
    if (is_open || refusal) return refusal;
    return refuse(401,
                  "this call needs the header 'Authorization: Bearer TOKEN'; create a token with "
                  "`naru token create`");
  }
  Principal principal;
  const auto check = [&](bool may_fail) {
    return authenticator_.authenticate(credential, control_.wall(), may_fail);
  };
  if (auto refusal = authenticate(request, check, principal)) return refusal;
  if (auto refusal = admit(request, row, std::move(principal))) return refusal;
  request.abandoned = [self = shared_from_this(), is_gone = std::move(request.abandoned),
                       credential = Bytes{credential}] {
    return is_gone() || !self->authenticator_.authenticate(credential, self->control_.wall(), true);
  };
  return std::nullopt;
}

std::optional<HttpResponse> ApiGuard::screen_signed(const HttpRequest& request) {
  Principal principal;
  const auto check = [&](bool) {
    return authenticator_.authenticate_signed(request, control_.wall(), false);
  };
  return authenticate(request, check, principal);
}

std::optional<HttpResponse> ApiGuard::admit_signed(const HttpRequest& request, HttpRequest& call) {
  Principal principal;
  const auto check = [&](bool) {
    return authenticator_.authenticate_signed(request, control_.wall(), true);
  };
  const RouteRow* const row = choose_route(call.method, call.path).row;
  std::optional<HttpResponse> refusal = authenticate(request, check, principal);
  if (!refusal) refusal = admit(call, row, std::move(principal));
  return audited(call, row, std::move(refusal));
}

std::optional<HttpResponse> ApiGuard::admit(HttpRequest& request, const RouteRow* row,
                                            Principal principal) {
  // Any number of users can have a JWT without a role, so the audit counts them as anonymous.
  if (principal.role != Role::none) request.caller = principal.name;
  if (auto refusal = limit_rate(principal.name)) return refusal;
  if (principal.role == Role::none) {
    return deny(request, 403,
                "JWT names no role; the claim set by jwt_role_claim must have viewer, commander, "
                "operator or admin, or a value of jwt_role_map if that is set");
  }
  if (principal.has_no_devices) {
    return deny(request, 403,
                "JWT names no devices; the claim set by jwt_devices_claim must have a pattern, "
                "such as 'car-*', or '*' for the whole fleet");
  }
  // The handler answers the others with 404 or 405.
  if (row != nullptr && row->role != Role::peer) {
    if (auto refusal = authorize(request, *row, principal)) return refusal;
  }
  request.grant = {Bytes{name_of(principal.role)}, std::move(principal.devices),
                   std::move(principal.commands),  std::move(principal.groups),
                   std::move(principal.token_id),  principal.expires_at,
                   principal.records_version,      principal.times};
  return std::nullopt;
}

std::optional<HttpResponse> ApiGuard::limit_rate(const Bytes& key) {
  if (request_rate_ == 0 || refilled(requests_.put(key), request_rate_).try_take()) {
    return std::nullopt;
  }
  return refuse(429, "more than " + std::to_string(request_rate_) +
                         " requests a second; slow down, or raise max_api_request_rate");
}

// An address with too many failures can still use a credential that is known to be valid, so one
// broken client does not lock out the others behind the same proxy.
std::optional<HttpResponse> ApiGuard::authenticate(
    const HttpRequest& request, const std::function<Result<Principal>(bool)>& check,
    Principal& principal) {
  TokenBucket& failures = refilled(failures_.put(request.peer.network), failed_logins_per_second);
  const bool may_fail = TokenBucket{failures}.try_take();
  auto found = check(may_fail);
  if (found) {
    principal = std::move(*found);
    return std::nullopt;
  }
  if (found.error().code == Errc::unavailable) return deny(request, 503, found.error().text);
  if (!may_fail) {
    return refuse(429, "too many failed logins from this address; check the token, then wait");
  }
  failures.take(1);
  return deny(request, 401, found.error().text);
}

std::optional<HttpResponse> ApiGuard::authorize(const HttpRequest& request, const RouteRow& row,
                                                const Principal& principal) {
  const bool is_about_audit = row.names_stream() && request.path[2] == audit_stream_;
  const Role needed = is_about_audit ? Role::admin : row.role;
  if (principal.role < needed) {
    return deny(request, 403,
                "this call needs the role " + Bytes{name_of(needed)} + ", and " + principal.name +
                    " has the role " + Bytes{name_of(principal.role)});
  }
  if (!principal.commands.empty() && row.role > Role::viewer &&
      row.policy.commands == CommandUse::none) {
    return deny(
        request, 403,
        principal.name +
            " is limited to command names; it can only read, and send or cancel those commands");
  }
  if (principal.times && row.policy.times == nullptr) {
    return deny(request, 403,
                principal.name +
                    " is limited to a range of time; it can only use a device's presence, state, "
                    "history, track, distance, events, trips and commands");
  }
  if (!principal.devices.empty() && !row.policy.suits_any_devices) {
    const Bytes limit = principal.name + " is limited to the devices '" + principal.devices + "'";
    if (!row.names_device()) {
      return deny(request, 403, limit + ", and this call is not about one device");
    }
    if (!matches_device(principal.devices, request.path[2])) {
      return deny(request, 403, limit + ", and '" + request.path[2].substr(0, 80) + "' is not one");
    }
  }
  if (principal.is_stale && needed != Role::viewer) {
    return deny(request, 503,
                "this node cannot check whether the token has been revoked, so it permits only "
                "the calls of a viewer; use another node, or this node's API socket");
  }
  return std::nullopt;
}

HttpResponse ApiGuard::deny(const HttpRequest& request, unsigned status, const Bytes& reason) {
  const RateLimit::Verdict logs = denial_log_.ask(request.peer.network, SystemClock{}.now());
  if (logs.pass) {
    log(Severity::notice, "api_denied",
        {{"address", request.peer.address},
         {"status", status},
         {"reason", reason},
         {"suppressed", logs.swallowed}});
  }
  return refuse(status, reason);
}

}  // namespace naru::broker
