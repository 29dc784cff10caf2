// broker/config/backup_config.cpp
#include "broker/config/backup_config.hpp"

#include <algorithm>

#include "broker/net/http_client/http_transport.hpp"
#include "broker/text/ascii_case.hpp"

namespace naru::broker {

const std::vector<OptionRow<BackupConfig>>& backup_options() {
  using B = BackupConfig;
  static const std::vector<OptionRow<B>> rows = [] {
    // clang-format off
    std::vector<OptionRow<B>> own{
      option<&B::interval>({.key = "interval", .type = OptionType::duration, .default_text = "1d", .min = 1000, .max = 366LL * 24 * 3600 * 1000, .help = "Time from one backup to the next. A backup is overdue when the newest is older than 1.5 times this."}),
      option<&B::keep>({.key = "keep", .type = OptionType::integer, .default_text = "7", .min = 1, .max = 1000, .unit = "backups", .help = "Backups to keep. The oldest is deleted after a new one has been verified."}),
      option<&B::encryption_keyfile>({.key = "encryption_keyfile", .help = "File with the key that encrypts the backups, from 'openssl rand -hex 32'. A bucket needs one. Without it, backups omit the configuration, private keys and the decisions since the last backup."}),
      option<&B::endpoint>({.key = "endpoint", .help = "Address of an S3-compatible server, such as https://minio.example:9000. Defaults to Amazon S3."}),
      option<&B::cafile>({.key = "cafile", .help = "CA certificates that verify the endpoint. Defaults to those of the system."}),
    };
    // clang-format on
    std::ranges::copy(aws_options<B>(), std::back_inserter(own));
    return own;
  }();
  return rows;
}

std::vector<ConfigFault> faults_of(const BackupConfig& backup) {
  std::vector<ConfigFault> faults;
  const auto add = [&faults](bool is_wrong, const char* key, const char* text) {
    if (is_wrong) faults.push_back({key, std::string{key} + " " + text});
  };
  if (!backup.name.starts_with(s3_scheme)) {
    add(!backup.name.starts_with('/'), "backup",
        "needs an absolute directory or a bucket, such as /backup or s3://fleet/naru");
    add(!backup.endpoint.empty(), "endpoint", "needs a destination such as s3://fleet/naru");
    return faults;
  }
  const std::string path = backup.name.substr(s3_scheme.size());
  add(path.empty() || path.starts_with('/') || !is_alphanumeric_or(path, ".-_/") ||
          path.contains("//") || (path + '/').contains("./"),
      "backup", "needs a bucket and a prefix of letters, digits, '_', '-', '.' and '/'");
  add(backup.encryption_keyfile.empty(), "backup",
      "to a bucket needs an encryption_keyfile; generate one with 'openssl rand -hex 32'");
  add(backup.endpoint.empty() && backup.region.empty(), "backup",
      "to a bucket needs a region, or the endpoint of an S3-compatible server");
  add(!backup.endpoint.empty() && !HttpUrl::parse(backup.endpoint), "endpoint",
      "must look like https://minio.example:9000");
  for (std::string& text : faults_of_aws(backup))
    faults.push_back({text.substr(0, text.find_first_of(" :")), std::move(text)});
  return faults;
}

}  // namespace naru::broker
