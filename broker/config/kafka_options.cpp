#include "broker/config/kafka_options.hpp"

#include <algorithm>
#include <optional>

#include "broker/config/host_port.hpp"
#include "broker/net/aws/msk_login.hpp"

namespace naru::broker {

namespace {

constexpr std::uint16_t kafka_port = 9092;

// As librdkafka has them: separated by commas. Nothing where one is no HOST[:PORT].
std::optional<std::string> bootstrap_of(std::string_view brokers) {
  std::string list;
  for (brokers = trim(brokers); !brokers.empty(); brokers = trim(brokers)) {
    const std::string_view word = brokers.substr(0, brokers.find_first_of(" \t,"));
    brokers.remove_prefix(std::min(word.size() + 1, brokers.size()));
    if (word.empty()) continue;
    const auto host = parse_host_port(word, kafka_port);
    if (!host || host->port == 0) return std::nullopt;
    const bool is_v6 = host->host.find(':') != std::string::npos;
    if (!list.empty()) list.push_back(',');
    list += (is_v6 ? "[" + host->host + "]" : host->host) + ":" + std::to_string(host->port);
  }
  return list.empty() ? std::nullopt : std::optional{list};
}

bool shows_token(const KafkaAccess& access) {
  return access.sasl_mechanism == SaslMechanism::oauthbearer;
}

bool uses_msk_iam(const KafkaAccess& access) {
  return access.sasl_mechanism == SaslMechanism::aws_msk_iam;
}

}  // namespace

ConfigFault fault_at_first_word(const std::string& text) {
  return {text.substr(0, text.find_first_of(" :")), text};
}

std::string word_of(std::string_view words, std::size_t number) {
  for (; number > 0; --number) words.remove_prefix(words.find(' ') + 1);
  return std::string{words.substr(0, words.find(' '))};
}

bool uses_scram(const KafkaAccess& access) {
  return access.sasl_mechanism == SaslMechanism::scram_sha_256 ||
         access.sasl_mechanism == SaslMechanism::scram_sha_512;
}

std::optional<TextFault> fault_in_brokers(std::string_view text) {
  if (bootstrap_of(text)) return std::nullopt;
  return TextFault{0, "expected HOST:PORT, separated by spaces"};
}

std::vector<ConfigFault> faults_of_access(const KafkaAccess& access) {
  std::vector<ConfigFault> faults;
  if (!access.sasl_password.empty() && access.sasl_username.empty()) {
    faults.push_back({"sasl_password", "sasl_password needs a sasl_username"});
  }
  if (uses_scram(access) && access.sasl_username.empty()) {
    faults.push_back({"sasl_mechanism", "sasl_mechanism needs a sasl_username"});
  }
  if (shows_token(access) && access.sasl_token_file.empty()) {
    faults.push_back({"sasl_mechanism", "sasl_mechanism oauthbearer needs a sasl_token_file"});
  }
  if (!shows_token(access) && !access.sasl_token_file.empty()) {
    faults.push_back({"sasl_token_file", "sasl_token_file needs 'sasl_mechanism oauthbearer'"});
  }
  if (uses_msk_iam(access) && (access.region.empty() || !access.tls)) {
    faults.push_back(
        {"sasl_mechanism", "sasl_mechanism aws_msk_iam needs a region and 'tls true'"});
  }
  if (!uses_msk_iam(access) && static_cast<const AwsAccess&>(access) != AwsAccess{}) {
    faults.push_back({"region", "region and the aws_ options need 'sasl_mechanism aws_msk_iam'"});
  }
  std::ranges::transform(faults_of_aws(access), std::back_inserter(faults), fault_at_first_word);
  if (!access.certfile.empty() != !access.keyfile.empty()) {
    faults.push_back({"certfile", "certfile and keyfile must be set together"});
  }
  if (!access.tls && !(access.cafile + access.certfile).empty()) {
    faults.push_back({"cafile", "certificates need TLS: add 'tls true'"});
  }
  return faults;
}

std::vector<std::pair<std::string, std::string>> access_properties(const KafkaAccess& access) {
  const bool has_sasl =
      shows_token(access) || uses_msk_iam(access) || !access.sasl_username.empty();
  std::vector<std::pair<std::string, std::string>> properties = {
      {"bootstrap.servers", bootstrap_of(access.brokers).value_or("")},
      {"security.protocol",
       std::string{has_sasl ? "sasl_" : ""} + (access.tls ? "ssl" : "plaintext")},
  };
  const auto add = [&](const char* key, const std::string& value) {
    if (!value.empty()) properties.emplace_back(key, value);
  };
  if (uses_msk_iam(access)) {
    add("sasl.mechanism", "OAUTHBEARER");
    add("sasl.oauthbearer.config", encode_msk_login(access));
  } else if (has_sasl) {
    std::string mechanism =
        word_of(mechanism_words, static_cast<std::size_t>(access.sasl_mechanism));
    std::ranges::transform(mechanism, mechanism.begin(), [](char c) {
      return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
    });
    add("sasl.mechanism", mechanism);
    add("sasl.username", access.sasl_username);
    add("sasl.password", access.sasl_password);
    add("sasl.oauthbearer.config", access.sasl_token_file);
  }
  add("ssl.ca.location", access.cafile);
  add("ssl.certificate.location", access.certfile);
  add("ssl.key.location", access.keyfile);
  return properties;
}

}  // namespace naru::broker
