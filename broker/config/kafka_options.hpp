// broker/config/kafka_options.hpp
//
// KafkaAccess is how a Kafka cluster is reached, as each section that has to do with one says it:
// its rows for their tables, and what they are for Kafka's client.
//
// Sans-IO. A value, part of the section's own.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/config/access_config.hpp"
#include "broker/config/access_options.hpp"
#include "broker/net/aws/aws_access.hpp"
#include "broker/rules/text_fault.hpp"

namespace naru::broker {

// In the order of their words.
enum class SaslMechanism : std::uint8_t {
  plain,
  scram_sha_256,
  scram_sha_512,
  oauthbearer,
  aws_msk_iam
};
inline constexpr std::string_view mechanism_words =
    "plain scram-sha-256 scram-sha-512 oauthbearer aws_msk_iam";

struct KafkaAccess : AwsAccess {
  std::string brokers;  // HOST:PORT, separated by spaces.
  bool tls = false;
  std::string cafile, certfile, keyfile;
  SaslMechanism sasl_mechanism = SaslMechanism::plain;
  std::string sasl_username, sasl_password, sasl_token_file;
  bool operator==(const KafkaAccess&) const = default;
};

// clang-format off
template <class Target>
std::vector<OptionRow<Target>> with_kafka_access(std::vector<OptionRow<Target>> rows) {
  using K = KafkaAccess;
  std::vector<OptionRow<Target>> more = {
    access_option<&K::brokers, Target>({.key = "brokers", .help = "Space-separated HOST:PORT of one or more Kafka bootstrap brokers."}),
    access_option<&K::tls, Target>({.key = "tls", .type = OptionType::boolean, .default_text = "false", .help = "Connect to Kafka with TLS."}),
    access_option<&K::cafile, Target>({.key = "cafile", .help = "CA certificates that verify the Kafka brokers. Defaults to the system's CAs."}),
    access_option<&K::certfile, Target>({.key = "certfile", .help = "Client certificate, if Kafka requires one."}),
    access_option<&K::keyfile, Target>({.key = "keyfile", .help = "Private key for certfile."}),
    access_option<&K::sasl_mechanism, Target>({.key = "sasl_mechanism", .type = OptionType::word, .default_text = "plain", .words = mechanism_words, .help = "SASL mechanism. oauthbearer uses a token instead of a password. aws_msk_iam signs tokens for Amazon MSK with AWS credentials, and needs region."}),
    access_option<&K::sasl_username, Target>({.key = "sasl_username", .help = "SASL user name. If not set, no password is sent."}),
    access_option<&K::sasl_password, Target>({.key = "sasl_password", .secret = true, .help = "SASL password."}),
    access_option<&K::sasl_token_file, Target>({.key = "sasl_token_file", .help = "File with the token for oauthbearer; another program must keep it current. A JSON Web Token is read again after four fifths of its lifetime, any other token every ten seconds."}),
  };
  for (OptionRow<Target>& row : more) rows.push_back(std::move(row));
  for (OptionRow<Target>& row : aws_options<Target>()) rows.push_back(std::move(row));
  return rows;
}
// clang-format on

bool uses_scram(const KafkaAccess& access);
// What is wrong with their texts alone, and together. `at` is one of the keys.
std::optional<TextFault> fault_in_brokers(std::string_view text);
std::vector<ConfigFault> faults_of_access(const KafkaAccess& access);
// For a text that begins with the key of the wrong option.
ConfigFault fault_at_first_word(const std::string& text);
// As librdkafka names them.
std::vector<std::pair<std::string, std::string>> access_properties(const KafkaAccess& access);
// The word of that number, of those separated by spaces.
std::string word_of(std::string_view words, std::size_t number);

}  // namespace naru::broker
