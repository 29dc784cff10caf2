// broker/net/aws/credential_chain.cpp
#include "broker/net/aws/credential_chain.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <cstdlib>

#include "broker/auth/text_file.hpp"
#include "broker/net/aws/aws_documents.hpp"
#include "broker/text/percent.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t aws_file_bytes_max = std::size_t{1} << 20;
constexpr Seconds credential_timeout{5};
constexpr WallMillis renew_ahead_ms = 900'000;  // As the AWS SDKs do.
constexpr WallMillis reread_ms = 300'000;       // Other programs rewrite profiles.
constexpr WallMillis fetch_pause_ms = 1'000;

Bytes environment_value(const char* name, const Bytes& otherwise = {}) {
  const char* const value = std::getenv(name);
  return value == nullptr || *value == '\0' ? otherwise : Bytes{value};
}

Error credential_error(BytesView source, BytesView text) {
  return {Errc::refused, Bytes{"AWS credentials from "}.append(source).append(": ").append(text)};
}

Result<AwsCredentials> with_source(BytesView source, Result<AwsCredentials> credentials) {
  if (credentials) return credentials;
  return credential_error(source, credentials.error().text);
}

Result<Bytes> read_token_file(const Bytes& path) {
  auto text = read_text(path, aws_file_bytes_max);
  if (!text) return Error{Errc::io, path + ": " + text.error().text};
  text->erase(text->find_last_not_of(" \r\n") + 1);
  return text;
}

Result<AwsCredentials> from_web_identity(const AwsAccess& access, HttpTransport& http,
                                         const Bytes& token_file, const Bytes& role,
                                         const Bytes& session) {
  if (role.empty()) return Error{Errc::invalid, "the role's ARN is not set"};
  const auto token = read_token_file(token_file);
  if (!token) return token.error();
  auto url = HttpUrl::parse(access.aws_sts_url.empty() ? aws_endpoint("sts", access.region)
                                                       : access.aws_sts_url);
  if (!url) return url.error();
  const Bytes form =
      "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=" + percent_encode(role) +
      "&RoleSessionName=" + percent_encode(session.empty() ? "naru" : session) +
      "&WebIdentityToken=" + percent_encode(*token);
  const HttpReply reply = http.perform(
      {"POST", std::move(*url), {{"Content-Type", "application/x-www-form-urlencoded"}}, form});
  if (reply.is_success()) return parse_sts_credentials(reply.body);
  return Error{Errc::refused, describe_reply(reply, parse_aws_error(reply.body).code)};
}

AwsProfile read_aws_profile(const Bytes& name) {
  const Bytes directory = environment_value("HOME") + "/.aws/";
  AwsProfile profile;
  const auto read = [&profile](const Bytes& path, const Bytes& section) {
    const auto saved = read_text(path, aws_file_bytes_max);
    const auto text = saved ? decode_saved_text(*saved) : saved;
    if (text) read_profile_section(*text, section, profile);
  };
  const Bytes config = environment_value("AWS_CONFIG_FILE", directory + "config");
  if (name == "default") read(config, name);
  read(config, "profile " + name);
  read(environment_value("AWS_SHARED_CREDENTIALS_FILE", directory + "credentials"), name);
  return profile;
}

// Returns nothing if the profile says nothing about credentials.
std::optional<Result<AwsCredentials>> from_profile(const AwsAccess& access, HttpTransport& http,
                                                   AwsProfile profile) {
  if (profile.contains("web_identity_token_file")) {
    return from_web_identity(access, http, profile["web_identity_token_file"], profile["role_arn"],
                             profile["role_session_name"]);
  }
  const auto unsupported = [](const Bytes& key) {
    return Error{Errc::invalid, key + " is not supported; use keys or a web identity token"};
  };
  // Ignoring a role would sign with the wrong identity.
  if (profile.contains("role_arn")) return unsupported("assuming role_arn with other credentials");
  if (profile.contains("aws_access_key_id")) {
    return checked_credentials({profile["aws_access_key_id"], profile["aws_secret_access_key"],
                                profile["aws_session_token"]});
  }
  for (const char* const key : {"credential_process", "sso_session", "sso_start_url"}) {
    if (profile.contains(key)) return unsupported(key);
  }
  return std::nullopt;
}

// Without TLS, the authorization token may go only to this machine or to the agent of ECS or EKS.
bool is_container_endpoint(const HttpUrl& url) {
  constexpr auto hosts = std::to_array<BytesView>(
      {"localhost", "[::1]", "169.254.170.2", "169.254.170.23", "[fd00:ec2::23]"});
  in_addr address{};
  const bool is_loopback =
      url.host.starts_with("127.") && ::inet_pton(AF_INET, url.host.c_str(), &address) == 1;
  return url.scheme == "https" || is_loopback || std::ranges::count(hosts, url.host) != 0;
}

Result<Bytes> get_document(HttpTransport& http, HttpCall call) {
  HttpReply reply = http.perform(std::move(call));
  if (!reply.is_success()) return Error{Errc::refused, describe_reply(reply, {})};
  return std::move(reply.body);
}

Result<void> add_token_header(HttpHeaders& headers, const Bytes& name, const Result<Bytes>& token) {
  if (!token) return token.error();
  if (token->find_first_of(BytesView{"\r\n\0", 3}) != Bytes::npos) {
    return Error{Errc::invalid, "the token has more than one line"};
  }
  if (!token->empty()) headers.emplace_back(name, *token);
  return {};
}

Result<AwsCredentials> from_container(HttpTransport& http, const Bytes& address) {
  auto url = HttpUrl::parse(address);
  if (!url) return url.error();
  if (!is_container_endpoint(*url)) {
    return Error{Errc::invalid, "a URL without TLS must name loopback or the ECS or EKS agent"};
  }
  const Bytes file = environment_value("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
  const Result<Bytes> token =
      file.empty() ? environment_value("AWS_CONTAINER_AUTHORIZATION_TOKEN") : read_token_file(file);
  HttpHeaders headers;
  if (const auto added = add_token_header(headers, "Authorization", token); !added) {
    return added.error();
  }
  const auto document = get_document(http, {"GET", std::move(*url), std::move(headers)});
  return document ? parse_json_credentials(*document) : document.error();
}

Result<AwsCredentials> from_instance_metadata(HttpTransport& http, const Bytes& address) {
  const auto url = HttpUrl::parse(address);
  if (!url) return url.error();
  const auto token = get_document(
      http,
      {"PUT", url->below("/latest/api/token"), {{"X-aws-ec2-metadata-token-ttl-seconds", "60"}}});
  HttpHeaders headers;
  if (const auto added = add_token_header(headers, "X-aws-ec2-metadata-token", token); !added) {
    return added.error();
  }
  const Bytes roles = "/latest/meta-data/iam/security-credentials/";
  const auto role = get_document(http, {"GET", url->below(roles), headers});
  if (!role) return role.error();
  const Bytes name = percent_encode(role->substr(0, role->find('\n')), "+=,@");
  const auto document = get_document(http, {"GET", url->below(roles + name), headers});
  return document ? parse_json_credentials(*document) : document.error();
}

// Returns nothing if no variable names credentials.
std::optional<Result<AwsCredentials>> from_environment(const AwsAccess& access,
                                                       HttpTransport& http) {
  if (Bytes key = environment_value("AWS_ACCESS_KEY_ID"); !key.empty()) {
    return with_source(
        "the environment",
        checked_credentials({std::move(key), environment_value("AWS_SECRET_ACCESS_KEY"),
                             environment_value("AWS_SESSION_TOKEN")}));
  }
  const Bytes file = environment_value("AWS_WEB_IDENTITY_TOKEN_FILE");
  if (file.empty()) return std::nullopt;
  return with_source("the web identity token",
                     from_web_identity(access, http, file, environment_value("AWS_ROLE_ARN"),
                                       environment_value("AWS_ROLE_SESSION_NAME")));
}

}  // namespace

Result<AwsCredentials> fetch_aws_credentials(const AwsAccess& access, HttpTransport& http) {
  if (!access.aws_access_key_id.empty()) {
    return with_source("the configuration", checked_credentials({access.aws_access_key_id,
                                                                 access.aws_secret_access_key}));
  }
  if (access.aws_profile.empty()) {
    if (auto found = from_environment(access, http)) return std::move(*found);
  }
  const Bytes named =
      access.aws_profile.empty() ? environment_value("AWS_PROFILE") : access.aws_profile;
  const Bytes name = named.empty() ? "default" : named;
  if (auto found = from_profile(access, http, read_aws_profile(name))) {
    return with_source("the profile " + name, std::move(*found));
  }
  if (!named.empty()) {
    return credential_error("the profile " + name, "it has no keys, or its files are not readable");
  }
  const Bytes relative = environment_value("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  const Bytes container = relative.empty() ? environment_value("AWS_CONTAINER_CREDENTIALS_FULL_URI")
                                           : "http://169.254.170.2" + relative;
  if (!container.empty()) {
    return with_source("the container endpoint", from_container(http, container));
  }
  if (!access.aws_metadata_url.empty()) {
    return with_source("instance metadata", from_instance_metadata(http, access.aws_metadata_url));
  }
  return Error{Errc::not_found,
               "no AWS credentials found: set aws_access_key_id, aws_profile, aws_metadata_url or "
               "the AWS_* environment variables"};
}

AwsCredentialCache::AwsCredentialCache(AwsAccess access, const Cancellation& cancellation)
    : access_(std::move(access)), http_({credential_timeout}, cancellation) {}

Result<AwsCredentials> AwsCredentialCache::get(WallMillis now) {
  const std::lock_guard lock{mutex_};
  if (now >= fetched_at_ && now < renew_at_) return credentials_;
  Result<AwsCredentials> fetched = fetch_aws_credentials(access_, http_);
  const bool keeps_old = !fetched && credentials_ && credentials_->expires_at > now;
  if (!keeps_old) credentials_ = std::move(fetched);
  WallMillis wait = credentials_ ? reread_ms : 0;
  if (credentials_ && credentials_->expires_at != 0) {
    const WallMillis left = std::max(credentials_->expires_at, now) - now;
    wait = left > 2 * renew_ahead_ms ? left - renew_ahead_ms : left / 2;
  }
  fetched_at_ = now;
  renew_at_ = now + std::max(wait, fetch_pause_ms);
  return credentials_;
}

void AwsCredentialCache::doubt() {
  const std::lock_guard lock{mutex_};
  renew_at_ = std::min(renew_at_, fetched_at_ + fetch_pause_ms);
}

}  // namespace naru::broker
