// broker/config/firmware_config.cpp
#include "broker/config/firmware_config.hpp"

#include <algorithm>

#include "broker/config/access_options.hpp"
#include "broker/config/config.hpp"
#include "broker/net/http_client/http_transport.hpp"
#include "broker/text/ascii_case.hpp"

namespace naru::broker {

// clang-format off
std::vector<OptionRow<Config>> with_firmware_options(std::vector<OptionRow<Config>> rows) {
  using F = FirmwareConfig;
  rows.insert(rows.end(), {
    access_option<&F::firmware_url, Config>({.key = "firmware_url", .help = "Address at which devices reach a listener with protocol http_firmware, such as https://broker.example:8443. Turns on firmware, and reserves the topics under $firmware/."}),
    access_option<&F::firmware_directory, Config>({.key = "firmware_directory", .help = "Directory of this node's firmware files, which no other node may use. Defaults to firmware in the data directory."}),
    access_option<&F::firmware_bucket, Config>({.key = "firmware_bucket", .help = "S3 bucket of the firmware files. Downloads are redirected to it. If not set, each node keeps the files on its disk."}),
    access_option<&F::firmware_s3_endpoint, Config>({.key = "firmware_s3_endpoint", .help = "Address of an S3-compatible server, such as https://minio.example:9000. Nodes and devices must reach it. Defaults to Amazon S3."}),
    access_option<&F::firmware_s3_region, Config>({.key = "firmware_s3_region", .default_text = "us-east-1", .help = "Region of firmware_bucket."}),
    access_option<&F::firmware_s3_access_key_id, Config>({.key = "firmware_s3_access_key_id", .help = "Access key for firmware_bucket. If not set, credentials come from the environment, a web identity token, a profile or a container endpoint."}),
    access_option<&F::firmware_s3_secret_access_key, Config>({.key = "firmware_s3_secret_access_key", .secret = true, .help = "Secret for firmware_s3_access_key_id."}),
    access_option<&F::firmware_s3_metadata_url, Config>({.key = "firmware_s3_metadata_url", .help = "Instance metadata service to ask for credentials last, as aws_metadata_url of a sink. If not set, it is never asked."}),
    access_option<&F::firmware_job_urls, Config>({.key = "firmware_job_urls", .type = OptionType::boolean, .default_text = "false", .help = "Replace each presigned-URL placeholder in the document of an AWS job with the address of a firmware file."}),
  });
  return rows;
}
// clang-format on

std::vector<ConfigFault> faults_of_firmware(const Config& config) {
  std::vector<ConfigFault> faults;
  const auto add = [&faults](bool is_wrong, const std::string& key, const char* text) {
    if (is_wrong) faults.push_back({key, key + " " + text});
  };
  const auto is_no_base_url = [](const std::string& text) {
    const auto url = HttpUrl::parse(text);
    return !text.empty() && (!url || !is_alphanumeric_or(text, ":/.-_~[]"));
  };
  const bool has_listener = std::ranges::any_of(config.listeners, &ListenerConfig::serves_firmware);
  const bool has_bucket = !config.firmware_bucket.empty();
  if (config.firmware_url.empty()) {
    add(has_listener, "firmware_url", "is missing, and 'protocol http_firmware' needs it");
    add(!config.firmware_directory.empty(), "firmware_directory", "needs a firmware_url");
    add(has_bucket, "firmware_bucket", "needs a firmware_url");
    add(config.firmware_job_urls, "firmware_job_urls", "needs a firmware_url");
    return faults;
  }
  add(is_no_base_url(config.firmware_url), "firmware_url",
      "must look like https://broker.example:8443");
  add(!has_listener, "firmware_url", "needs a listener with 'protocol http_firmware'");
  add(!config.commands, "firmware_url", "needs commands; remove 'commands false'");
  add(has_bucket && !config.firmware_directory.empty(), "firmware_directory",
      "cannot be combined with firmware_bucket");
  add(!is_alphanumeric_or(config.firmware_bucket, ".-_"), "firmware_bucket",
      "must be a plain name, without s3:// or a path");
  add(is_no_base_url(config.firmware_s3_endpoint), "firmware_s3_endpoint",
      "must look like https://minio.example:9000");
  add(!has_bucket && !config.firmware_s3_endpoint.empty(), "firmware_s3_endpoint",
      "needs a firmware_bucket");
  add(config.firmware_s3_region.empty() || !is_alphanumeric_or(config.firmware_s3_region, "-"),
      "firmware_s3_region", "must look like ap-northeast-2");
  add(config.firmware_s3_access_key_id.empty() != config.firmware_s3_secret_access_key.empty(),
      "firmware_s3_access_key_id", "and firmware_s3_secret_access_key must be set together");
  add(config.firmware_job_urls && !config.aws_iot, "firmware_job_urls", "needs 'aws_iot true'");
  return faults;
}

}  // namespace naru::broker
