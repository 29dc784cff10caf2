// broker/config/login_config.cpp
#include "broker/config/login_config.hpp"

#include "broker/config/access_options.hpp"
#include "broker/config/config.hpp"

namespace naru::broker {

// clang-format off
std::vector<OptionRow<Config>> with_login_options(std::vector<OptionRow<Config>> rows) {
  using L = LoginConfig;
  rows.insert(rows.end(), {
    access_option<&L::oidc_issuer, Config>({.key = "oidc_issuer", .help = "Issuer of the OpenID Connect provider at which staff sign in to the dashboard, such as https://id.fleet.example/realms/staff. jwt_role_claim, jwt_role_map and jwt_devices_claim give their permissions."}),
    access_option<&L::oidc_client_id, Config>({.key = "oidc_client_id", .help = "The dashboard's client id at oidc_issuer. MQTT listeners refuse the tokens of this client."}),
    access_option<&L::oidc_client_secret, Config>({.key = "oidc_client_secret", .secret = true, .help = "The client's secret, if the provider requires one. Browsers never get it."}),
    access_option<&L::oidc_scope, Config>({.key = "oidc_scope", .default_text = "openid profile email", .help = "The scopes that a login asks for, separated by spaces."}),
    access_option<&L::oidc_name_claim, Config>({.key = "oidc_name_claim", .help = "Name or path of the claim that names a person in the audit stream. If not set, the first of preferred_username, email, username and sub."}),
  });
  return rows;
}
// clang-format on

std::vector<ConfigFault> faults_of_login(const LoginConfig& login) {
  const std::string& issuer = login.oidc_issuer;
  if (issuer.empty()) {
    if (login.oidc_client_id.empty() && login.oidc_client_secret.empty()) return {};
    const char* const key = login.oidc_client_id.empty() ? "oidc_client_secret" : "oidc_client_id";
    return {{key, std::string{key} + " needs an oidc_issuer"}};
  }
  std::vector<ConfigFault> faults;
  if ((!issuer.starts_with("https://") && !issuer.starts_with("http://")) ||
      issuer.find_first_of("?#@ ") != std::string::npos ||
      issuer.find("/.well-known/") != std::string::npos) {
    faults.push_back({"oidc_issuer",
                      "oidc_issuer must be the provider's issuer, such as "
                      "https://id.fleet.example/realms/staff, without /.well-known/"});
  }
  if (login.oidc_client_id.empty())
    faults.push_back({"oidc_issuer", "oidc_issuer needs an oidc_client_id"});
  if ((' ' + login.oidc_scope + ' ').find(" openid ") == std::string::npos)
    faults.push_back({"oidc_scope", "oidc_scope must include openid"});
  return faults;
}

}  // namespace naru::broker
