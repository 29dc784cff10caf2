#include "broker/config/config_notices.hpp"

#include <algorithm>
#include <filesystem>
#include <functional>

#include "broker/config/api_config.hpp"

namespace naru::broker {
namespace {

using Kind = Problem::Kind;

bool names_by_certificate(const ListenerConfig& one) {
  return one.use_identity_as_username || one.use_subject_as_username;
}

// Whoever comes in there with a user name has shown that it is his.
bool proves_names(const Config& config, const ListenerConfig& one) {
  return names_by_certificate(one) || proves_users(config, one);
}

SourceLine place_of(const ListenerConfig& one, const std::string& file) {
  const auto found = one.places.by_key.find("listener");
  return found == one.places.by_key.end() ? SourceLine{file, 0} : found->second;
}

std::string in_words(const ListenerConfig& one, const SourceLine& place) {
  const std::string name = "listener " + name_of(one);
  if (place.line == 0) return name;
  return name + " (" + place.file + ":" + std::to_string(place.line) + ")";
}

// Its clients' ids are proved and its clients' names are not: sessions made there belong to nobody
// in particular.
bool proves_ids_alone(const Config& config, const ListenerConfig& one) {
  return one.clientid_from == ClientIdFrom::cn && !names_by_certificate(one) &&
         allows_anonymous(config, one);
}

// Anybody comes in there with the user name he likes.
bool takes_any_name(const Config& config, const ListenerConfig& one) {
  return !proves_names(config, one) && allows_anonymous(config, one);
}

// Anybody comes in there with the client id he likes.
bool takes_any_id(const Config& config, const ListenerConfig& one) {
  if (names_by_certificate(one) || !allows_anonymous(config, one)) return false;
  if (one.clientid_from == ClientIdFrom::username) return !proves_names(config, one);
  return one.clientid_from == ClientIdFrom::none;
}

// What one listener proves and another takes from anybody.
struct Unproved {
  bool (*proves)(const Config&, const ListenerConfig&);
  bool (*takes)(const Config&, const ListenerConfig&);
  const char* what;
  const char* but;  // Behind the name of the listener that proves it.
};

constexpr Unproved unproved[] = {
    {proves_names, takes_any_name, "user name",
     " requires authentication: anyone who knows a user name can take over that user's sessions "
     "through this listener; set a password_file here too, or disallow anonymous clients here"},
    {proves_ids_alone, takes_any_id, "client id",
     " takes it from the certificate (clientid_from cn) without a user name: anyone who knows a "
     "client id can take over its session through this listener; disallow anonymous clients here, "
     "or set use_identity_as_username there and a password_file here"},
};

void notice_unproved(const Config& config, const std::string& file, const Unproved& row,
                     std::vector<Problem>& notices) {
  const auto proving = std::ranges::find_if(
      config.listeners, [&](const ListenerConfig& one) { return row.proves(config, one); });
  if (proving == config.listeners.end()) return;
  const std::string there = in_words(*proving, place_of(*proving, file));
  for (const ListenerConfig& one : config.listeners) {
    if (!row.takes(config, one)) continue;
    const SourceLine at = place_of(one, file);
    notices.push_back({Kind::notice, at.file, at.line,
                       "listener " + name_of(one) + " accepts any " + row.what +
                           " without authentication, and " + there + row.but});
  }
}

bool trusts_only_device_ca(const Config& config, const ListenerConfig& one) {
  std::error_code ignored;
  return one.require_certificate && one.capath.empty() && !config.device_ca.empty() &&
         std::filesystem::equivalent(one.cafile, config.device_ca + "/ca.crt", ignored);
}

bool takes_jwts_of_api(const Config& config, const ListenerConfig& one) {
  const AccessConfig& own = access_of(config, one);
  const auto is_shared = [](const std::string& a, const std::string& b) {
    return !a.empty() && a == b;
  };
  return std::ranges::any_of(config.listeners, [&](const ListenerConfig& other) {
    const AccessConfig& api = access_of(config, other);
    return other.is_api() && api.jwt_audience == own.jwt_audience &&
           (is_shared(api.jwt_jwks_url, own.jwt_jwks_url) ||
            is_shared(api.jwt_key_file, own.jwt_key_file) ||
            is_shared(api.jwt_secret_file, own.jwt_secret_file));
  });
}

// Each text continues "listener NAME ".
std::vector<const char*> impersonation_risks(const Config& config, const ListenerConfig& one) {
  const bool has_acl =
      !acl_file_of(config, one).empty() || !access_of(config, one).acl_http_url.empty();
  if (trusts_only_device_ca(config, one)) {
    if (has_acl) return {};
    return {
        "has no ACL, so a device without a template can publish and read as any other; set "
        "acl_file"};
  }
  if (!proves_names(config, one) && one.clientid_from != ClientIdFrom::cn) {
    const bool has_remote_clients = !is_local_only(one) || !one.trusted_proxies.empty();
    if (!allows_anonymous(config, one) || !has_remote_clients) return {};
    return {
        "does not authenticate names, so any client can act as any device; set password_file "
        "with one user per client, 'clientid_from username' and acl_file, or listen on 127.0.0.1"};
  }
  std::vector<const char*> risks;
  if (one.clientid_from == ClientIdFrom::none) {
    risks.push_back(
        "lets a user connect with another device's client id, take its commands and lock it out; "
        "give each client its own user first, and then set 'clientid_from username' on this "
        "listener: with that option, clients that share a user disconnect each other");
  }
  if (!has_acl) {
    risks.push_back(
        "has no ACL, so a user can publish and read as any device; set acl_file, with a line such "
        "as 'pattern readwrite vehicles/%u/#'");
  }
  if (!risks.empty() && !names_by_certificate(one) && takes_jwts_of_api(config, one)) {
    risks.push_back(
        "accepts the JWTs of the HTTP API, even those without a role; set per_listener_settings "
        "true, and give the jwt options to the API listener only");
  }
  return risks;
}

}  // namespace

std::vector<Problem> notices_of_impersonation(const Config& config) {
  std::vector<Problem> notices;
  for (const ListenerConfig& one : config.listeners) {
    if (one.is_http()) continue;
    const SourceLine at = place_of(one, "narud");
    for (const char* const risk : impersonation_risks(config, one)) {
      notices.push_back({Kind::notice, at.file, at.line, "listener " + name_of(one) + " " + risk});
    }
  }
  return notices;
}

std::vector<Problem> notices_of_listeners(const Config& whole, const std::string& file) {
  std::vector<Problem> notices = notices_of_api_listeners(whole, file);
  Config config = whole;
  std::erase_if(config.listeners, std::mem_fn(&ListenerConfig::is_http));
  if (config.listeners.empty()) {
    notices.push_back(
        {Kind::notice, file, 0, "there is no MQTT listener: add one, such as 'listener 1883'"});
    return notices;
  }
  const bool open = std::ranges::any_of(config.listeners, [&](const ListenerConfig& one) {
    return proves_names(config, one) || allows_anonymous(config, one) ||
           (one.require_certificate && !config.device_ca.empty());
  });
  if (!open) {
    notices.push_back({Kind::notice, file, 0,
                       "no client can connect: set a password_file, or allow_anonymous true"});
  }
  for (const Unproved& row : unproved) notice_unproved(config, file, row, notices);
  for (const ListenerConfig& one : config.listeners) {
    if (!config.aws_iot || one.clientid_from != ClientIdFrom::none) continue;
    if (trusts_only_device_ca(config, one)) continue;  // Its registry sets the client ids.
    const SourceLine at = place_of(one, file);
    notices.push_back({Kind::notice, at.file, at.line,
                       "clients of listener " + name_of(one) +
                           " choose their id, and with it their thing's shadow and jobs; set "
                           "clientid_from, or grant $aws/things/%u/# in an ACL"});
  }
  return notices;
}

std::vector<Problem> notices_of_cluster(const ClusterConfig& cluster) {
  const std::string key = cluster.advertise ? "cluster_advertise" : "cluster_address";
  const HostPort& own = cluster.reached_at();
  const auto place = cluster.places.by_key.find(key);
  const auto& members = cluster.members;
  const bool is_known = place != cluster.places.by_key.end() && !own.host.empty();
  if (!is_known || members.empty() || std::ranges::find(members, own) != members.end()) return {};
  return {{Kind::notice, place->second.file, place->second.line,
           key + " " + to_string(own) +
               " is not among the cluster_members: this node can join the cluster but not create "
               "it; if it is an initial node, add exactly this address to the list on every node"}};
}

}  // namespace naru::broker
