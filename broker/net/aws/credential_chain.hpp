// broker/net/aws/credential_chain.hpp
//
// Finds AWS credentials, in the order of the AWS SDKs: the options, the environment, a web identity
// token, a profile, a container endpoint, and the instance metadata service if it is configured.
// The first source that is set up decides, also when it fails.
#pragma once

#include <mutex>

#include "broker/net/aws/aws_access.hpp"
#include "broker/net/aws/sigv4.hpp"
#include "broker/net/http_client/http_session.hpp"

namespace naru::broker {

// Reads all files again, and blocks during its requests. Any thread.
Result<AwsCredentials> fetch_aws_credentials(const AwsAccess& access, HttpTransport& http);

// Keeps credentials and renews them before they expire. While renewing fails, it returns the old
// credentials for as long as they are valid.
//
// Thread-safe; all callers wait during a renewal. The Cancellation must outlive it.
class AwsCredentialCache {
 public:
  AwsCredentialCache(AwsAccess access, const Cancellation& cancellation);

  Result<AwsCredentials> get(WallMillis now);
  // A service has refused a request, perhaps for its credentials. They are fetched again soon.
  void doubt();

 private:
  const AwsAccess access_;
  std::mutex mutex_;
  HttpSession http_;
  Result<AwsCredentials> credentials_ = Error{};
  WallMillis fetched_at_ = 0, renew_at_ = 0;
};

}  // namespace naru::broker
