#include "broker/net/sink/kafka/kafka_token.hpp"

#include <chrono>
#include <fstream>

#include <nlohmann/json.hpp>

#include "storage/base/base64.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

namespace {

KafkaToken unfit(std::string why) {
  KafkaToken token;
  token.fault = std::move(why);
  return token;
}

std::string claims_of(std::string_view token) {
  const std::size_t first = token.find('.');
  const std::size_t second = first == token.npos ? token.npos : token.find('.', first + 1);
  if (second == token.npos) return {};
  return decode_base64url(token.substr(first + 1, second - first - 1)).value_or("");
}

}  // namespace

KafkaToken parse_kafka_token(std::string text, WallMillis now) {
  const auto claims = nlohmann::json::parse(claims_of(text), nullptr, false);
  if (!claims.is_object()) return unfit("not a valid JSON Web Token");
  const auto ends = claims.find("exp");
  if (ends == claims.end() || !ends->is_number()) return unfit("the claim 'exp' is missing");
  KafkaToken token;
  token.ends_at = static_cast<std::int64_t>(ends->get<double>() * 1000);
  if (token.ends_at <= static_cast<std::int64_t>(now)) return unfit("it has expired");
  const auto subject = claims.find("sub");
  const bool has_subject = subject != claims.end() && subject->is_string();
  token.subject = has_subject ? subject->get<std::string>() : "naru";
  token.text = std::move(text);
  return token;
}

KafkaToken read_kafka_token(const std::string& file) {
  std::ifstream in{file, std::ios::binary};
  std::string text(limits::token_bytes + 2, '\0');
  in.read(text.data(), static_cast<std::streamsize>(text.size()));
  text.resize(static_cast<std::size_t>(in.gcount()));
  while (!text.empty() && (text.back() == '\n' || text.back() == '\r')) text.pop_back();
  const std::string named = "the token in " + file + ": ";
  if (text.empty()) return unfit(named + "the file is unreadable or empty");
  if (text.size() > limits::token_bytes) return unfit(named + "it is too long");
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
  KafkaToken token = parse_kafka_token(std::move(text), static_cast<WallMillis>(ms));
  if (!token.fault.empty()) token.fault.insert(0, named);
  return token;
}

}  // namespace naru::broker
