#include "broker/auth/token.hpp"

#include <algorithm>
#include <array>
#include <map>

#include <nlohmann/json.hpp>

#include "broker/auth/claim_path.hpp"
#include "broker/text/json/json_scan.hpp"
#include "broker/text/json/number_text.hpp"
#include "storage/base/base64.hpp"
#include "storage/base/limits.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {

namespace {

using Json = nlohmann::json;

struct AlgorithmRow {
  std::string_view name;
  TokenAlgorithm algorithm;
};
constexpr auto algorithms = std::to_array<AlgorithmRow>({
    {"HS256", TokenAlgorithm::hs256},
    {"RS256", TokenAlgorithm::rs256},
    {"ES256", TokenAlgorithm::es256},
    {"PS256", TokenAlgorithm::ps256},
});

constexpr double latest_second = 253'402'300'799;  // The end of the year 9999.
constexpr std::size_t levels_most = 16;

bool nests_deeper_than(const Json& value, std::size_t levels) {
  return value.is_structured() &&
         std::any_of(value.begin(), value.end(), [levels](const Json& each) {
           return levels == 0 || nests_deeper_than(each, levels - 1);
         });
}

// The parser does not recurse. With a callback that counts levels, it would take quadratic time.
std::optional<Json> parse_object(BytesView text) {
  Json value = Json::parse(text, nullptr, false);
  if (!value.is_object() || nests_deeper_than(value, levels_most)) return std::nullopt;
  return value;
}

const Json* find(const Json& object, const std::string& name) {
  const auto found = object.find(name);
  return found == object.end() ? nullptr : &*found;
}

const std::string* text_of(const Json* value) {
  return value == nullptr ? nullptr : value->get_ptr<const std::string*>();
}

// NumericDate of RFC 7519, as milliseconds.
std::optional<WallMillis> time_of(const Json& value) {
  if (!value.is_number()) return std::nullopt;
  const double seconds = value.get<double>();
  if (!(seconds >= 0 && seconds <= latest_second)) return std::nullopt;
  return static_cast<WallMillis>(seconds * 1000);
}

bool names_audience(const Json& value, const std::string& audience) {
  if (value.is_string()) return value.get_ref<const std::string&>() == audience;
  return value.is_array() && std::find(value.begin(), value.end(), Json(audience)) != value.end();
}

const char* judge_audience(const Json& claims, const std::string& audience) {
  const Json* claim = find(claims, "aud");
  // An access token of Amazon Cognito names its app client in place of an audience.
  const std::string* const use = text_of(find(claims, "token_use"));
  if (claim == nullptr && !audience.empty() && use != nullptr && *use == "access") {
    claim = find(claims, "client_id");
  }
  if (claim == nullptr) return audience.empty() ? nullptr : "JWT has no audience";
  if (audience.empty()) return "JWT has an audience: set jwt_audience to accept it";
  return names_audience(*claim, audience) ? nullptr : "JWT audience does not match jwt_audience";
}

// An ID token has its client as the audience. An access token names it in azp, as in Keycloak, or
// in client_id, as in RFC 9068 and Cognito, or in cid or appid, as in Okta and Entra ID.
bool names_client(const Json& claims, const StaffClient& client) {
  const std::string* const issuer = text_of(find(claims, "iss"));
  if (client.id.empty() || issuer == nullptr || *issuer != client.issuer) return false;
  for (const char* const name : {"azp", "client_id", "cid", "appid"}) {
    if (const std::string* const party = text_of(find(claims, name))) return *party == client.id;
  }
  const Json* const audience = find(claims, "aud");
  return audience != nullptr && names_audience(*audience, client.id);
}

const char* judge_origin(const Json& claims, const TokenRule& rule) {
  const bool is_of_staff = names_client(claims, rule.staff);
  if (rule.is_for_staff) return is_of_staff ? nullptr : "JWT was not issued to oidc_client_id";
  if (is_of_staff) return "JWT is of a staff login, which grants no access over MQTT";
  if (!rule.issuer.empty()) {
    const std::string* const issuer = text_of(find(claims, "iss"));
    if (issuer == nullptr || *issuer != rule.issuer) return "JWT issuer does not match jwt_issuer";
  }
  return judge_audience(claims, rule.audience);
}

// A provider's `sub` is often a UUID, and the audit stream must name the person.
const std::string* find_user(const Json& claims, const TokenRule& rule) {
  if (!rule.is_for_staff) return text_of(find_claim(claims, rule.username_claim));
  if (!rule.staff.name_claim.empty()) return text_of(find_claim(claims, rule.staff.name_claim));
  for (const char* const name : {"preferred_username", "email", "username"}) {
    const std::string* const user = text_of(find(claims, name));
    if (user != nullptr && !user->empty()) return user;
  }
  return text_of(find(claims, "sub"));
}

const char* judge_times(const Json& claims, WallMillis now, WallMillis& ends_at) {
  const auto skew = static_cast<WallMillis>(token_skew.count());
  const Json* const exp = find(claims, "exp");
  if (exp == nullptr) return "JWT lacks the required claim 'exp'";
  const auto end = time_of(*exp);
  if (!end) return "JWT claim 'exp' is not a valid timestamp";
  if (now >= *end + skew) return "JWT has expired";
  ends_at = *end + skew;
  const Json* const nbf = find(claims, "nbf");
  if (nbf == nullptr) return nullptr;
  const auto begin = time_of(*nbf);
  if (!begin) return "JWT claim 'nbf' is not a valid timestamp";
  return now + skew < *begin ? "JWT is not valid yet" : nullptr;
}

// {"read": [filters], "write": [filters]}, as lines of an acl_file that hold for whoever has it.
bool read_acl(const Json* claim, std::shared_ptr<const Acl>& acl) {
  if (claim == nullptr) return true;
  if (!claim->is_object()) return false;
  std::string lines;
  for (const auto& item : claim->items()) {
    const bool known = item.key() == "read" || item.key() == "write";
    if (!known || !item.value().is_array()) return false;
    for (const Json& each : item.value()) {
      const std::string* const filter = text_of(&each);
      const bool plain = filter != nullptr && !filter->empty() && trim(*filter) == *filter &&
                         filter->find_first_of("\r\n") == std::string::npos;
      if (!plain) return false;
      lines.append("pattern ").append(item.key()).append(" ").append(*filter).append("\n");
    }
  }
  auto made = Acl::parse(lines, "the JWT claim 'acl'");
  if (!made) return false;
  acl = std::make_shared<const Acl>(std::move(*made));
  return true;
}

// Returns the digits of each claim that is an integer, because the parser rounds long ones.
std::map<Bytes, BytesView> integer_claims(BytesView claims) {
  std::map<Bytes, BytesView> digits;
  const JsonSpan whole = whole_json(claims);
  if (whole.kind == JsonSpan::Kind::missing) return digits;
  Bytes scratch;
  JsonWalk::Entry each;
  for (JsonWalk walk{whole.raw}; walk.next(each);) {
    const bool is_integer =
        each.value.kind == JsonSpan::Kind::number && is_integer_text(each.value.raw);
    digits[Bytes{said({JsonSpan::Kind::text, each.name}, scratch)}] =
        is_integer ? each.value.raw : BytesView{};
  }
  return digits;
}

NamedValues values_of(const Json& claims, BytesView claims_text) {
  NamedValues values;
  std::map<Bytes, BytesView> digits = integer_claims(claims_text);
  for (const auto& [name, value] : claims.items()) {
    if (const std::string* const text = text_of(&value)) values.add(name, *text);
    if (value.is_number_integer()) values.add(name, value.dump());
    if (value.is_number_float()) values.add(name, digits[name]);
  }
  return values;
}

}  // namespace

bool looks_like_token(BytesView text) { return std::count(text.begin(), text.end(), '.') == 2; }

const char* decode_token(BytesView token, TokenParts& parts) {
  if (token.size() > limits::token_bytes) return "JWT is too long";
  if (!looks_like_token(token)) return "the password is not a JWT";
  const std::size_t first = token.find('.');
  const std::size_t second = token.find('.', first + 1);
  const auto header = decode_base64url(token.substr(0, first));
  auto claims = decode_base64url(token.substr(first + 1, second - first - 1));
  auto signature = decode_base64url(token.substr(second + 1));
  if (!header || !claims || !signature) return "JWT is not valid base64url";
  const auto object = parse_object(*header);
  if (!object) return "JWT header is not a JSON object";
  // Whoever does not understand an extension that is marked so has to refuse: RFC 7515, 4.1.11.
  if (find(*object, "crit") != nullptr) return "JWT has unsupported critical extensions";
  const std::string* const name = text_of(find(*object, "alg"));
  const auto* const row = name == nullptr
                              ? algorithms.end()
                              : std::ranges::find(algorithms, *name, &AlgorithmRow::name);
  if (row == algorithms.end()) return "JWT algorithm is not HS256, RS256, PS256 or ES256";
  parts.algorithm = row->algorithm;
  parts.signed_text = token.substr(0, second);
  parts.claims = std::move(*claims);
  parts.signature = std::move(*signature);
  return nullptr;
}

bool is_issued_to(BytesView token, const StaffClient& client) {
  TokenParts parts;
  if (client.id.empty() || decode_token(token, parts) != nullptr) return false;
  const auto claims = parse_object(parts.claims);
  return claims && names_client(*claims, client);
}

const char* judge_claims(BytesView claims, const TokenRule& rule, WallMillis now,
                         TokenClaims& found) {
  const auto object = parse_object(claims);
  if (!object) return "JWT claims are not a JSON object";
  if (const char* const why = judge_times(*object, now, found.ends_at)) return why;
  if (const char* const why = judge_origin(*object, rule)) return why;
  const std::string* const user = find_user(*object, rule);
  const bool odd = user == nullptr || user->empty() || user->size() > limits::string_bytes ||
                   user->find('\0') != std::string::npos;
  if (odd && rule.is_for_staff) return "JWT has no name in the claim set by oidc_name_claim";
  if (odd) return "JWT has no user name in the claim set by jwt_username_claim";
  found.user = *user;
  if (!read_acl(find(*object, "acl"), found.acl)) {
    return "JWT claim 'acl' is not {\"read\": [FILTER, ...], \"write\": [FILTER, ...]}";
  }
  found.values = values_of(*object, claims);
  found.role = read_token_role(*object, rule.api);
  return nullptr;
}

}  // namespace naru::broker
