// broker/config/firmware_config.hpp
//
// FirmwareConfig says where firmware files are kept and served. No IO. A value, part of Config.
#pragma once

#include <string>
#include <vector>

#include "broker/config/access_config.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {

struct FirmwareConfig {
  std::string firmware_url;  // Empty if firmware is not served.
  std::string firmware_directory, firmware_bucket;
  std::string firmware_s3_endpoint, firmware_s3_region, firmware_s3_metadata_url;
  std::string firmware_s3_access_key_id, firmware_s3_secret_access_key;
  bool firmware_job_urls = false;

  bool operator==(const FirmwareConfig&) const = default;
};

struct Config;
std::vector<OptionRow<Config>> with_firmware_options(std::vector<OptionRow<Config>> rows);
std::vector<ConfigFault> faults_of_firmware(const Config& config);

}  // namespace naru::broker
