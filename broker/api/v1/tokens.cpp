// broker/api/v1/tokens.cpp
//
// The routes of API tokens. They run on the node that leads the record set.
#include <nlohmann/json.hpp>

#include "broker/api/access/api_token.hpp"
#include "broker/api/query/control.hpp"
#include "broker/api/records/record_calls.hpp"
#include "broker/api/records/record_mirror.hpp"
#include "broker/api/v1/routes.hpp"
#include "broker/auth/digest.hpp"

namespace naru::broker {
namespace {

Json listed_token(const RecordSet::Entry& entry) {
  const auto token = decode_token_record(entry.name, entry.value);
  return token ? token_json(*token) : Json{{"name", entry.name}};
}

// Responds when every reachable node knows the change.
Answer change_token(Call call, RecordSet::Change change, Json answer, unsigned status) {
  const Bytes name = change.name;
  auto changing = commit_record(call.control, std::move(change), call.request.abandoned);
  const std::optional<RecordSet::Verdict> verdict = co_await std::move(changing);
  if (!verdict) co_return not_committed();
  if (verdict->outcome == RecordSet::Outcome::conflict) {
    co_return refuse(409, "there is already a token '" + name + "'; revoke it, or use a new name");
  }
  if (verdict->outcome == RecordSet::Outcome::missing) {
    co_return refuse(404, "there is no token '" + name + "'");
  }
  if (verdict->outcome != RecordSet::Outcome::changed) co_return refuse_change(verdict->outcome);
  auto announcing = call.mirror->announce_change();
  const std::vector<std::uint16_t> missing = co_await std::move(announcing);
  if (!missing.empty()) answer["missing"] = missing;
  co_return reply(answer, status);
}

}  // namespace

// GET /v1/tokens
Answer list_tokens(Call call) {
  const auto to_json = [control = call.control](const RecordSet::Entry& entry) {
    return with_definition_problem(listed_token(entry), *control, token_kind, entry.name);
  };
  return answer_with_page(std::move(call), Bytes{token_kind}, "tokens", to_json);
}

// POST /v1/tokens
Answer create_token(Call call) {
  auto token = parse_token_request(call.request.body, call.control->wall());
  if (!token) co_return refuse(token.error());
  const Bytes secret = new_token_secret();
  token->digest = sha256(secret);
  Json answer = token_json(*token);
  answer["token"] = secret;
  if (!token->aws_secret.empty()) answer["aws_secret_access_key"] = token->aws_secret;
  RecordSet::Change change{Bytes{token_kind}, token->name, encode_token_record(*token), 0};
  Answer changing = change_token(std::move(call), std::move(change), std::move(answer), 201);
  HttpResponse response = co_await std::move(changing);
  co_return response;
}

// DELETE /v1/tokens/NAME
Answer revoke_token(Call call) {
  const Bytes name = call.request.path[2];
  return change_token(std::move(call), {Bytes{token_kind}, name, std::nullopt, std::nullopt},
                      {{"name", name}, {"revoked", true}}, 200);
}

// GET /v1/identity
Answer get_identity(Call call) {
  const HttpGrant& grant = call.request.grant;
  Json identity{{"caller", call.request.caller},
                {"role", grant.role.empty() ? "admin" : grant.role},
                {"devices", grant.devices.empty() ? Json{} : Json(grant.devices)}};
  if (!grant.commands.empty()) identity["commands"] = grant.commands;
  if (!grant.groups.empty()) identity["groups"] = grant.groups;
  co_return reply(identity);
}

}  // namespace naru::broker
