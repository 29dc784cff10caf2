#include "broker/sink/kafka/kafka_token.hpp"

#include <algorithm>
#include <chrono>
#include <fstream>

#include <nlohmann/json.hpp>

#include "storage/base/base64.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

namespace {

constexpr std::int64_t opaque_lifetime_ms = 12'500;
constexpr double lifetime_ms_max = 24 * 3'600'000.0;  // A far "exp" would overflow in librdkafka.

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
  // librdkafka checks this too, but quotes the token in its error.
  const auto is_printable = [](char c) { return c >= ' ' && c <= '~'; };
  if (!std::ranges::all_of(text, is_printable)) {
    return unfit("it must be one line of printable ASCII characters");
  }
  KafkaToken token;
  token.subject = "naru";
  token.ends_at = static_cast<std::int64_t>(now) + opaque_lifetime_ms;
  // find() finds nothing in a value that is not an object.
  const auto claims = nlohmann::json::parse(claims_of(text), nullptr, false);
  if (const auto ends = claims.find("exp"); ends != claims.end() && ends->is_number()) {
    const double ends_at = ends->get<double>() * 1000;
    const auto from = static_cast<double>(now);
    if (ends_at < from + 1) return unfit("it has expired");
    token.ends_at = static_cast<std::int64_t>(std::min(ends_at, from + lifetime_ms_max));
  }
  if (const auto subject = claims.find("sub"); subject != claims.end() && subject->is_string()) {
    token.subject = subject->get<std::string>();
  }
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
