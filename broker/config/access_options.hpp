// broker/config/access_options.hpp
//
// The table of AccessConfig's options, for the two sections they may stand in.
//
// Sans-IO constants. Bounded by the table.
#pragma once

#include <utility>
#include <vector>

#include "broker/config/access_config.hpp"
#include "storage/base/base_option.hpp"

namespace naru::broker {

// clang-format off
template <class Target>
std::vector<OptionRow<Target>> with_access_options(std::vector<OptionRow<Target>> rows) {
  using A = AccessConfig;
  std::vector<OptionRow<Target>> more = {
    access_option<&A::jwt_secret_file, Target>({.key = "jwt_secret_file", .reloadable = true, .help = "File with the HS256 secret that signs JSON Web Tokens, at least 32 bytes. Clients send the token as their password."}),
    access_option<&A::jwt_key_file, Target>({.key = "jwt_key_file", .reloadable = true, .help = "File with PEM public keys or certificates that verify JSON Web Tokens: RSA for RS256 and PS256, P-256 for ES256. Several can be valid at once."}),
    access_option<&A::jwt_jwks_url, Target>({.key = "jwt_jwks_url", .reloadable = true, .help = "URL of an identity provider's JSON Web Key Set, whose RS256, PS256 and ES256 keys verify JSON Web Tokens."}),
    access_option<&A::jwt_jwks_refresh, Target>({.key = "jwt_jwks_refresh", .type = OptionType::duration, .default_text = "5m", .min = 1'000, .max = 86'400'000, .reloadable = true, .help = "How often jwt_jwks_url is fetched. A token with an unknown key or a failed fetch causes an earlier one, at most every 10 seconds."}),
    access_option<&A::jwt_issuer, Target>({.key = "jwt_issuer", .reloadable = true, .help = "Required value of a token's iss claim. If not set, any issuer is accepted."}),
    access_option<&A::jwt_audience, Target>({.key = "jwt_audience", .reloadable = true, .help = "Value that a token's aud claim must equal or contain. In an access token of Amazon Cognito without aud, client_id must equal it. If not set, only tokens without aud are accepted."}),
    access_option<&A::jwt_username_claim, Target>({.key = "jwt_username_claim", .default_text = "sub", .reloadable = true, .help = "Name or path of the claim that holds the user name. The client's user name must match it; an MQTT 5 client without a user name takes it from the claim."}),
    access_option<&A::jwt_role_claim, Target>({.key = "jwt_role_claim", .default_text = "naru_role", .reloadable = true, .help = "Name or path, such as realm_access.roles, of the claim that holds a token's role in the HTTP API: a string, or a list in which the highest role counts. A token without it cannot use the API."}),
    access_option<&A::jwt_role_map, Target>({.key = "jwt_role_map", .reloadable = true, .repeats = true, .help = "ROLE VALUE: gives ROLE to a token whose jwt_role_claim has the role, group or scope VALUE. If set, only mapped values count."}),
    access_option<&A::jwt_devices_claim, Target>({.key = "jwt_devices_claim", .reloadable = true, .help = "Name or path of the claim that holds a token's device pattern in the HTTP API. If set, a token without the claim gets no devices, and the pattern * lifts the limit. If not set, the optional claim naru_devices is used."}),
    access_option<&A::auth_http_url, Target>({.key = "auth_http_url", .reloadable = true, .help = "URL that authenticates, by a JSON POST, users who are not in password_file and have no token. 200 accepts the client and 403 rejects it; any other response is a failure and also rejects it."}),
    access_option<&A::acl_http_url, Target>({.key = "acl_http_url", .reloadable = true, .help = "URL that authorizes, by a JSON POST, each publish topic, will topic and subscription filter. acl_file must also allow the action."}),
    access_option<&A::auth_http_timeout, Target>({.key = "auth_http_timeout", .type = OptionType::duration, .default_text = "3s", .min = 1, .max = 9'000, .reloadable = true, .help = "Timeout for requests to auth_http_url and acl_http_url."}),
    access_option<&A::auth_http_cache, Target>({.key = "auth_http_cache", .type = OptionType::duration, .default_text = "30s", .max = 86'400'000, .reloadable = true, .help = "How long responses from auth_http_url and acl_http_url are cached. With 0ms every CONNECT is checked, and each permission once a second. A reload clears the cache."}),
    access_option<&A::psk_file, Target>({.key = "psk_file", .reloadable = true, .help = "File of IDENTITY:HEX-KEY lines, for listeners with psk_hint. A reload disconnects clients whose key was removed or changed."}),
    access_option<&A::allow_zero_length_clientid, Target>({.key = "allow_zero_length_clientid", .type = OptionType::boolean, .default_text = "true", .reloadable = true, .help = "Assign an id to a client that sends an empty one. If false, such a client is rejected."}),
    access_option<&A::auto_id_prefix, Target>({.key = "auto_id_prefix", .default_text = "naru-", .reloadable = true, .help = "Start of assigned client ids, at most 50 bytes. mosquitto's default is auto-."}),
  };
  for (OptionRow<Target>& row : more) rows.push_back(std::move(row));
  return rows;
}
// clang-format on

}  // namespace naru::broker
