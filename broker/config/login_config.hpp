// broker/config/login_config.hpp
//
// LoginConfig has the options of the dashboard's single sign-on. No IO. A value, part of Config.
#pragma once

#include <string>
#include <vector>

#include "broker/config/access_config.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {

struct LoginConfig {
  std::string oidc_issuer;  // Empty without single sign-on.
  std::string oidc_client_id, oidc_client_secret, oidc_scope, oidc_name_claim;

  bool operator==(const LoginConfig&) const = default;
};

struct Config;
std::vector<OptionRow<Config>> with_login_options(std::vector<OptionRow<Config>> rows);
std::vector<ConfigFault> faults_of_login(const LoginConfig& login);

}  // namespace naru::broker
