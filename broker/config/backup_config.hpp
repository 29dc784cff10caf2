// broker/config/backup_config.hpp
//
// BackupConfig is the section `backup DESTINATION`. No IO. A value, part of Config.
#pragma once

#include <string>
#include <vector>

#include "broker/config/access_config.hpp"
#include "broker/net/aws/aws_access.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

struct BackupConfig : AwsAccess {
  std::string name;  // A directory or s3://BUCKET/PREFIX. Empty without the section.
  Millis interval{0};
  std::uint32_t keep = 0;
  std::string encryption_keyfile;
  std::string endpoint, cafile;
  KeyPlaces places;

  bool operator==(const BackupConfig&) const = default;
};

inline constexpr std::string_view s3_scheme = "s3://";

const std::vector<OptionRow<BackupConfig>>& backup_options();
// `at` is one of its keys, or "backup".
std::vector<ConfigFault> faults_of(const BackupConfig& backup);

}  // namespace naru::broker
