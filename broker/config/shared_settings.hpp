// broker/config/shared_settings.hpp
//
// The settings that all members of a cluster must agree on, as digests that nodes can compare.
//
// Reads the access files, on any thread.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "broker/config/config.hpp"

namespace naru::broker {

// The digest of a setting that has the value which Naru's packaged files give it since 0.6.0.
inline constexpr std::string_view packaged_digest = "packaged";
// Returns the digest that the packaged files of 0.5.0 give such a setting, or an empty string if
// they lack it. The two do not count as a difference during a rolling upgrade.
std::string earlier_packaged_digest(std::string_view setting);

// Returns a digest for each of: "rule NAME", "stream NAME", "sink NAME", "command_prefix", and the
// contents of "password_file", "acl_file", "jwt_secret_file" and "jwt_key_file".
//
// Paths, Kafka's addresses and credentials may differ between nodes, and are left out. So are
// options at their default, so that a release with a new option agrees with the one before it.
std::map<std::string, std::string> shared_setting_digests(const Config& config);

}  // namespace naru::broker
