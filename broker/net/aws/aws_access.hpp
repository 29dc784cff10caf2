// broker/net/aws/aws_access.hpp
//
// AwsAccess holds the options of a sink or source that signs its requests for AWS. A value.
#pragma once

#include <string>
#include <vector>

#include "storage/base/base_option.hpp"

namespace naru::broker {

struct AwsAccess {
  std::string region;
  std::string aws_access_key_id, aws_secret_access_key;
  std::string aws_profile, aws_sts_url, aws_metadata_url;
  bool operator==(const AwsAccess&) const = default;
};

// clang-format off
template <class Target>
std::vector<OptionRow<Target>> aws_options() {
  using A = AwsAccess;
  return {
    access_option<&A::region, Target>({.key = "region", .help = "AWS region, such as ap-northeast-2."}),
    access_option<&A::aws_access_key_id, Target>({.key = "aws_access_key_id", .help = "Access key. If not set, credentials come from the environment, a web identity token, a profile or a container endpoint."}),
    access_option<&A::aws_secret_access_key, Target>({.key = "aws_secret_access_key", .secret = true, .help = "Secret for aws_access_key_id."}),
    access_option<&A::aws_profile, Target>({.key = "aws_profile", .help = "Use only this profile of the shared credentials and config files."}),
    access_option<&A::aws_sts_url, Target>({.key = "aws_sts_url", .help = "STS endpoint that exchanges a web identity token. Defaults to that of the region."}),
    access_option<&A::aws_metadata_url, Target>({.key = "aws_metadata_url", .help = "Instance metadata service to ask for credentials last; on EC2, http://169.254.169.254. If not set, it is never asked."}),
  };
}
// clang-format on

// Returns the errors among these options. Each text begins with the key of the wrong option.
std::vector<std::string> faults_of_aws(const AwsAccess& access);
// Returns https://SERVICE.REGION.amazonaws.com, or the same with the domain of AWS China.
std::string aws_endpoint(std::string_view service, std::string_view region);

}  // namespace naru::broker
