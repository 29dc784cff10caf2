#include "broker/config/access_config.hpp"

#include "broker/auth/role.hpp"

namespace naru::broker {

const SourceLine* find_place(const KeyPlaces& places, std::string_view key) {
  auto found = places.by_key.find(key);
  if (found == places.by_key.end()) found = places.by_key.find("listener");
  if (found == places.by_key.end()) found = places.by_key.find("connection");
  return found == places.by_key.end() ? nullptr : &found->second;
}

std::string place_text(const KeyPlaces& places, std::string_view key) {
  const SourceLine* const place = find_place(places, key);
  if (place == nullptr) return {};
  if (place->line == 0) return place->file + ": error: ";
  return place->file + ":" + std::to_string(place->line) + ": error: ";
}

std::vector<ConfigFault> faults_of_access(const AccessConfig& access) {
  std::vector<ConfigFault> faults;
  const std::pair<std::string_view, bool> only_with_keys[] = {
      {"jwt_issuer", !access.jwt_issuer.empty()},
      {"jwt_audience", !access.jwt_audience.empty()},
  };
  for (const auto& [key, set] : only_with_keys) {
    if (!set || access.takes_tokens()) continue;
    faults.push_back({std::string{key}, std::string{key} +
                                            " needs a jwt_key_file or jwt_secret_file, or "
                                            "jwt_jwks_url: without one no JWT is accepted"});
  }
  const std::pair<std::string_view, const std::string&> addresses[] = {
      {"jwt_jwks_url", access.jwt_jwks_url},
      {"auth_http_url", access.auth_http_url},
      {"acl_http_url", access.acl_http_url},
  };
  for (const auto& [key, url] : addresses) {
    if (url.empty() || url.starts_with("http://") || url.starts_with("https://")) continue;
    faults.push_back({std::string{key},
                      std::string{key} + " '" + url + "' must begin with http:// or https://"});
  }
  for (const std::string& line : access.jwt_role_map) {
    const auto [role, value] = split_role_mapping(line);
    if (parse_role(role) && !value.empty()) continue;
    faults.push_back({"jwt_role_map", "jwt_role_map '" + line +
                                          "' must be viewer, commander, operator or admin, "
                                          "followed by the provider's role, group or scope"});
  }
  return faults;
}

}  // namespace naru::broker
