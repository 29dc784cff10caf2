// broker/auth/openid.cpp
#include "broker/auth/openid.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/auth/token.hpp"
#include "broker/text/percent.hpp"

namespace naru::broker {
namespace {

// Returns an empty string unless the member is a string.
Bytes string_member(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<Bytes>() : Bytes{};
}

bool lists_string(const nlohmann::json& object, const char* name, BytesView value) {
  const auto list = object.find(name);
  // A string iterates as a list of itself.
  return list != object.end() && !list->is_object() &&
         std::ranges::any_of(*list, [value](const nlohmann::json& each) {
           return each.is_string() && each.get_ref<const Bytes&>() == value;
         });
}

// The provider's words go into a log and onto a page.
Bytes printable_excerpt(Bytes text) {
  text.resize(std::min<std::size_t>(text.size(), 200));
  std::ranges::replace_if(text, [](char each) { return each < ' ' || each > '~'; }, '?');
  return text;
}

}  // namespace

Bytes discovery_url(BytesView issuer) {
  if (issuer.ends_with('/')) issuer.remove_suffix(1);
  return Bytes{issuer} + "/.well-known/openid-configuration";
}

Result<ProviderMetadata> parse_provider_metadata(BytesView json, BytesView issuer) {
  const auto document = nlohmann::json::parse(json, nullptr, false);
  if (!document.is_object()) return Error{Errc::invalid, "the response is not a JSON object"};
  if (const Bytes stated = string_member(document, "issuer"); stated != issuer) {
    return Error{Errc::invalid, "the provider calls itself '" + printable_excerpt(stated) +
                                    "'; oidc_issuer must be exactly that"};
  }
  ProviderMetadata metadata;
  for (const auto& [name, url] :
       {std::pair{"authorization_endpoint", &metadata.authorization_endpoint},
        {"token_endpoint", &metadata.token_endpoint},
        {"jwks_uri", &metadata.jwks_uri},
        {"revocation_endpoint", &metadata.revocation_endpoint}}) {
    *url = string_member(document, name);
    const bool is_valid = url->starts_with("https://") ||
                          (url->starts_with("http://") && issuer.starts_with("http:"));
    if (!is_valid && !(url->empty() && url == &metadata.revocation_endpoint))
      return Error{Errc::invalid, "the provider's " + Bytes{name} + " is not an https URL"};
  }
  metadata.offers_offline_access = lists_string(document, "scopes_supported", "offline_access");
  return metadata;
}

Result<IssuedTokens> parse_token_response(int status, BytesView json) {
  const auto document = nlohmann::json::parse(json, nullptr, false);
  const Bytes error = string_member(document, "error");
  if ((status == 400 || status == 401 || status == 403) && !error.empty()) {
    const Bytes description = string_member(document, "error_description");
    return Error{Errc::refused, "the identity provider has refused the login: " +
                                    printable_excerpt(description.empty() ? error : description)};
  }
  if (status != 200 || !document.is_object()) {
    return Error{Errc::unavailable,
                 "the identity provider has sent no tokens, but status " + std::to_string(status)};
  }
  return IssuedTokens{string_member(document, "access_token"), string_member(document, "id_token"),
                      string_member(document, "refresh_token")};
}

const char* find_id_token_fault(BytesView token, BytesView client_id, BytesView nonce) {
  if (token.empty()) return "the identity provider has sent no ID token; oidc_scope needs openid";
  TokenParts parts;
  if (const char* const fault = decode_token(token, parts)) return fault;
  const auto claims = nlohmann::json::parse(parts.claims, nullptr, false);
  if (!lists_string(claims, "aud", client_id)) return "the ID token is not for oidc_client_id";
  if (nonce.empty() || string_member(claims, "nonce") != nonce)
    return "the ID token is for another login";
  return nullptr;
}

Bytes encode_form(std::initializer_list<std::pair<BytesView, BytesView>> fields) {
  Bytes form;
  for (const auto& [name, value] : fields) {
    if (!value.empty())
      form.append(form.empty() ? "" : "&").append(name).append("=").append(percent_encode(value));
  }
  return form;
}

}  // namespace naru::broker
