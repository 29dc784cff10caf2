// broker/net/aws/aws_access.cpp
#include "broker/net/aws/aws_access.hpp"

#include "broker/net/http_client/http_transport.hpp"
#include "broker/text/percent.hpp"

namespace naru::broker {

std::vector<std::string> faults_of_aws(const AwsAccess& access) {
  std::vector<std::string> faults;
  if (percent_encode(access.region) != access.region) {
    faults.emplace_back("region must be a name such as ap-northeast-2");
  }
  if (access.aws_access_key_id.empty() != access.aws_secret_access_key.empty()) {
    faults.emplace_back("aws_access_key_id and aws_secret_access_key must be set together");
  }
  if (!access.aws_access_key_id.empty() && !access.aws_profile.empty()) {
    faults.emplace_back("aws_profile cannot be set together with aws_access_key_id");
  }
  for (const auto& [key, text] : {std::pair{"aws_sts_url: ", access.aws_sts_url},
                                  std::pair{"aws_metadata_url: ", access.aws_metadata_url}}) {
    const auto url = HttpUrl::parse(text);
    if (!text.empty() && !url) faults.push_back(key + url.error().text);
  }
  return faults;
}

std::string aws_endpoint(std::string_view service, std::string_view region) {
  std::string url = "https://";
  url.append(service).append(".").append(region).append(".amazonaws.com");
  return region.starts_with("cn-") ? url + ".cn" : url;
}

}  // namespace naru::broker
