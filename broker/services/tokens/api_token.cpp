// broker/services/tokens/api_token.cpp
#include "broker/services/tokens/api_token.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/calls/query_times.hpp"
#include "broker/net/http/json_fields.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/date_alone.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t token_name_bytes = 64, token_random_bytes = 32;
constexpr std::size_t aws_secret_bytes = 30;  // 40 characters, as in AWS.
constexpr std::uint64_t token_lifetime_max_s = 3'660ULL * 24 * 3600;

bool is_token_name(BytesView name) {
  return !name.empty() && name.size() <= token_name_bytes &&
         is_alphanumeric_or(name.substr(0, 1), "") && is_alphanumeric_or(name, "._-@");
}

std::vector<Bytes> read_name_list(JsonFields& fields, const char* field) {
  constexpr std::size_t names_max = 32, name_bytes_max = 256;
  const Json* const list = fields.find(field);
  if (list == nullptr) return {};
  const auto is_name = [](const Json& each) {
    const auto* const text = each.get_ptr<const Bytes*>();
    return text != nullptr && !text->empty() && text->size() <= name_bytes_max &&
           text->find('*') == Bytes::npos;
  };
  const bool is_valid = list->is_array() && !list->empty() && list->size() <= names_max &&
                        std::all_of(list->begin(), list->end(), is_name);
  fields.require(
      is_valid, Bytes{field} +
                    " must be a list of 1 to 32 names of 1 to 256 bytes, without the wildcard '*'");
  return is_valid ? list->get<std::vector<Bytes>>() : std::vector<Bytes>{};
}

void read_command_limit(JsonFields& fields, ApiToken& token) {
  token.commands = read_name_list(fields, "commands");
  token.groups = read_name_list(fields, "groups");
  fields.require(token.commands.empty() || token.role == Role::commander,
                 "commands needs the role commander");
  fields.require(token.groups.empty() || !token.commands.empty(), "groups needs commands");
}

std::optional<WallMillis> read_token_time(JsonFields& fields, const char* field) {
  // The lower bound catches a time in seconds. The upper one is the year 3000.
  constexpr WallMillis earliest = 1'000'000'000'000, latest = 32'503'680'000'000;
  const Json* const value = fields.find(field);
  if (value == nullptr) return std::nullopt;
  const auto time = parse_query_time(value->is_string() ? value->get<Bytes>() : dump(*value));
  fields.require(time && *time >= earliest && *time <= latest,
                 Bytes{field} + " must be Unix milliseconds or a time such as 2026-08-01T12:00Z");
  return time;
}

// Other changes, such as those of state and tags, respond with data of all times.
void read_time_limit(JsonFields& fields, ApiToken& token) {
  const auto from = read_token_time(fields, "from"), to = read_token_time(fields, "to");
  if (!from && !to) return;
  fields.require(from.has_value(), "to needs from");
  token.times = GrantedTimes{from.value_or(0), to.value_or(GrantedTimes::no_end)};
  constexpr WallMillis day = 86'400'000;
  const Json* const end = fields.find("to");
  if (from == to && end != nullptr && end->is_string() && is_date_alone(end->get<Bytes>()))
    token.times->to += day - 1;  // As in a query.
  fields.require(token.times->from <= token.times->to, "from must not be after to");
  fields.require(token.role == Role::viewer || !token.commands.empty(),
                 "from needs the role viewer, or the role commander with commands");
}

}  // namespace

Result<ApiToken> parse_token_request(BytesView body, WallMillis now) {
  JsonFields fields{body, "name role devices expires_s aws commands groups from to",
                    R"({"name":"backend","role":"viewer"})"};
  ApiToken token;
  token.name = fields.text("name").value_or("");
  fields.require(is_token_name(token.name),
                 "name must be 1 to 64 letters, digits and characters of '._-@', and start with a "
                 "letter or digit");
  token.role = parse_role(fields.text("role").value_or("")).value_or(Role::none);
  fields.require(token.role != Role::none, "role must be viewer, commander, operator or admin");
  if (auto devices = fields.text("devices")) {
    fields.require(is_device_pattern(*devices),
                   "devices must be a pattern of 1 to 256 bytes without '/', '+' and '#', such as "
                   "'car-*'");
    token.devices = std::move(*devices);
  }
  read_command_limit(fields, token);
  read_time_limit(fields, token);
  if (fields.flag("aws").value_or(false))
    token.aws_secret = encode_base64(random_bytes(aws_secret_bytes));
  token.created_at = now;
  if (const auto seconds = fields.number("expires_s", 1, token_lifetime_max_s)) {
    token.expires_at = now + *seconds * 1000;
  }
  if (const auto& error = fields.error()) return *error;
  return token;
}

Bytes ApiToken::id() const { return encode_hex(sha256(digest).substr(8, 8)); }

Bytes ApiToken::aws_key_id() const { return "NARU" + encode_hex(sha256(digest).substr(0, 8)); }

Bytes new_token_secret() {
  return Bytes{token_prefix} + encode_base64url(random_bytes(token_random_bytes));
}

void add_granted_times(Json& json, const GrantedTimes& times) {
  json["from"] = times.from;
  if (times.to != GrantedTimes::no_end) json["to"] = times.to;
}

Json token_json(const ApiToken& token) {
  Json json{{"name", token.name},
            {"role", name_of(token.role)},
            {"devices", token.devices.empty() ? Json{} : Json(token.devices)},
            {"created_at", token.created_at},
            {"expires_at", token.expires_at == 0 ? Json{} : Json(token.expires_at)}};
  if (!token.aws_secret.empty()) json["aws_access_key_id"] = token.aws_key_id();
  if (!token.commands.empty()) json["commands"] = token.commands;
  if (!token.groups.empty()) json["groups"] = token.groups;
  if (token.times) add_granted_times(json, *token.times);
  json["id"] = token.id();
  return json;
}

Bytes encode_token_record(const ApiToken& token) {
  Json record = token_json(token);
  record.erase("name");
  record.erase("id");
  record.erase("aws_access_key_id");
  if (!token.aws_secret.empty()) record["aws_secret"] = token.aws_secret;
  record["sha256"] = encode_base64(token.digest);
  return dump(record);
}

// An unknown field may be a restriction that a later release has added.
std::optional<ApiToken> decode_token_record(BytesView name, BytesView value) {
  constexpr WallMillis latest = ~WallMillis{0};
  JsonFields fields{
      value, "role devices created_at expires_at sha256 aws_secret commands groups from to", {}};
  ApiToken token{Bytes{name},
                 parse_role(fields.text("role").value_or("")).value_or(Role::none),
                 fields.text("devices").value_or(""),
                 fields.number("created_at", 0, latest).value_or(0),
                 fields.number("expires_at", 1, latest).value_or(0),
                 decode_base64(fields.text("sha256").value_or("")).value_or(""),
                 fields.text("aws_secret").value_or("")};
  read_command_limit(fields, token);
  read_time_limit(fields, token);
  const bool is_whole = token.role != Role::none && token.digest.size() == sha256_bytes;
  return is_whole && !fields.error() ? std::optional{std::move(token)} : std::nullopt;
}

}  // namespace naru::broker
