// broker/api/records/definitions.cpp
//
// The routes that define users, ACL entries, streams, rules, sinks, alerts, trips and zones for the
// whole cluster. They run on the node that leads the record set, and a change responds when every
// reachable node has applied it.
#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/api/records/definition_warnings.hpp"
#include "broker/api/records/record_routes.hpp"
#include "broker/auth/password_hash.hpp"
#include "broker/calls/control.hpp"
#include "broker/config/alert_catalog.hpp"
#include "broker/config/definition_kinds.hpp"
#include "broker/config/definitions.hpp"
#include "broker/config/rule_schema.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/net/http/json_fields.hpp"
#include "broker/records/change_record.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/records/zone_json.hpp"
#include "broker/text/json/exact_json.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t definition_name_bytes = 256, definition_bytes = std::size_t{16} * 1024;
constexpr std::size_t rule_body_bytes = std::size_t{384} * 1024;  // With an encoded schema.

const DefinitionKind& kind_in(const HttpRequest& request) {
  return *std::ranges::find(definition_kinds, request.path[1], &DefinitionKind::collection);
}

Json definition_json(const RecordSet::Entry& entry) {
  Json json{{"name", entry.name}};
  json.update(parse_json_except_shapes(entry.value).value_or(Json::object()));
  if (const Json hash = json.value("password_hash", Json{}); hash.is_string()) {
    const auto parsed = parse_password_hash(hash.get<Bytes>());
    if (parsed && parsed->kind == PasswordHash::Kind::scram) json["scram"] = true;
  }
  json.erase("password_hash");
  return json;
}

Json stored_definition_json(const Control& control, BytesView kind, const RecordSet::Entry& entry) {
  return with_definition_problem(definition_json(entry), control, kind, entry.name);
}

HttpResponse no_such_definition(const HttpRequest& request) {
  return refuse(404, "no " + Bytes{kind_in(request).noun} + " '" + request.path[2].substr(0, 80) +
                         "' was defined through the API; change one of a file in that file");
}

Result<Bytes> user_record(BytesView body) {
  JsonFields fields{body, "password password_hash", R"({"password":"secret"})"};
  const auto password = fields.text("password");
  const auto hash = fields.text("password_hash");
  fields.require(password.has_value() != hash.has_value() && password != "",
                 "give either a password that is not empty, or a password_hash");
  if (const auto& error = fields.error()) return *error;
  const Bytes stored =
      password ? format_password_hash(hash_password(*password, make_salt())) : hash.value_or("");
  return dump(Json{{"password_hash", stored}});
}

Result<void> check_definition_size(const HttpRequest& request) {
  if (request.body.size() <= definition_bytes) return {};
  if (kind_in(request).kind == storage::zone_kind) {
    if (request.body.size() <= zone_record_bytes_max) return {};
    return Error{Errc::no_space,
                 "a zone of the API can have about 150,000 points; simplify it, or define it in "
                 "the configuration file"};
  }
  if (kind_in(request).kind != storage::rule_kind)
    return Error{Errc::no_space, "a definition can have at most 16 KiB"};
  if (request.body.size() > rule_body_bytes)
    return Error{Errc::no_space, "a rule can have at most 16 KiB, and a schema of 128 KiB"};
  return check_rule_size(parse_json(request.body).value_or(Json{}), definition_bytes);
}

Result<Bytes> definition_record(const HttpRequest& request) {
  const Bytes& name = request.path[2];
  if (name.size() > definition_name_bytes || !mqtt::valid_utf8(name)) {
    return Error{Errc::invalid, "a name must be 1 to 256 bytes of UTF-8"};
  }
  if (kind_in(request).kind == storage::user_kind) return user_record(request.body);
  auto body = parse_json_except_shapes(request.body);
  if (!body || !body->is_object()) return Error{Errc::invalid, "the body must be a JSON object"};
  if (body->value("name", Json{}) == Json(name)) body->erase("name");  // As GET returns it.
  if (request.query.contains("if_version")) body->erase("version");
  body->erase("problem");
  body->erase("warnings");
  normalize_whole_numbers(*body);
  return dump(*body);
}

struct DefinitionChange {
  Bytes requested;  // Empty to delete the definition.
  CompleteDefinition complete = nullptr;
  std::optional<std::uint64_t> if_version;
  Bytes stored{};  // Set by decide_definition().
};

awaitable<Served<RecordDecision>> decide_definition(const Call* call, DefinitionChange* change,
                                                    std::uint64_t version) {
  if (version == 0 && change->requested.empty())
    co_return std::unexpected{no_such_definition(call->request)};
  change->stored = change->requested;
  if (change->complete != nullptr) {
    Result<Bytes> completed = co_await change->complete(call, change->requested);
    if (!completed) co_return std::unexpected{refuse(completed.error())};
    change->stored = std::move(*completed);
  }
  const Result<void> checked = co_await call->control->check_definition(
      kind_in(call->request).kind, call->request.path[2], change->stored);
  if (!checked) co_return std::unexpected{refuse(checked.error())};
  // The version is compared last, so that `naru apply` can have a definition only checked.
  if (change->if_version.value_or(version) != version) {
    const Json conflict{{"error", "nothing was saved, because someone has changed this definition"},
                        {"version", version}};
    co_return std::unexpected{reply(conflict, 409)};
  }
  co_return change->stored.empty() ? RecordDecision::erase() : RecordDecision::put(change->stored);
}

// Deletes the definition if `json` is empty.
// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
Answer change_definition(Call call, Bytes json, CompleteDefinition complete) {
  const Bytes kind{kind_in(call.request).kind}, name = call.request.path[2];
  const auto if_version = parse_if_version(call.request.query);
  if (!if_version) co_return refuse(if_version.error());
  DefinitionChange wanted{std::move(json), complete, *if_version};
  RecordChange change{kind_in(call.request).kind, name, [&](const RecordSet::Entry& entry) {
                        return decide_definition(&call, &wanted, entry.version);
                      }};
  Served<ChangedRecord> changed = co_await change_record(call, std::move(change));
  if (!changed) co_return std::move(changed.error());
  Json answer = definition_json({name, 0, wanted.stored});
  if (wanted.stored.empty()) answer["deleted"] = true;
  changed->add_missing_to(answer);
  const std::vector<Bytes> warnings =
      co_await warn_of_definition(call.control, kind, name, std::move(wanted.stored));
  if (!warnings.empty()) answer["warnings"] = warnings;
  co_return reply(answer, changed->before.version == 0 ? 201 : 200);
}

}  // namespace

// GET /v1/users, GET /v1/acl, GET /v1/mappings
Answer list_definitions(Call call) {
  const DefinitionKind& kind = kind_in(call.request);
  const auto with_hash = flag_parameter(call.request.query, "with_hash");
  if (!with_hash) co_return refuse(with_hash.error());
  const auto to_json = [control = call.control, &kind,
                        with_hash = *with_hash](const RecordSet::Entry& entry) {
    Json json = stored_definition_json(*control, kind.kind, entry);
    if (with_hash) json.update(parse_json(entry.value).value_or(Json::object()));
    return json;
  };
  Answer listing = answer_with_page(std::move(call), Bytes{kind.kind}, kind.collection, to_json);
  co_return co_await std::move(listing);
}

Answer get_definition(Call call) {
  const auto with_version = flag_parameter(call.request.query, "with_version");
  if (!with_version) co_return refuse(with_version.error());
  auto reading = read_record(call.control, Bytes{kind_in(call.request).kind}, call.request.path[2]);
  const std::optional<RecordSet::Entry> entry = co_await std::move(reading);
  if (!entry) co_return not_committed();
  if (entry->version == 0) co_return no_such_definition(call.request);
  Json json = stored_definition_json(*call.control, kind_in(call.request).kind, *entry);
  if (*with_version) json["version"] = entry->version;
  co_return reply(json);
}

Answer put_definition(Call call) { return put_completed_definition(std::move(call), nullptr); }

Answer put_completed_definition(Call call, CompleteDefinition complete) {
  const Result<void> fits = check_definition_size(call.request);
  if (!fits) co_return refuse(413, fits.error().text);
  auto json = definition_record(call.request);
  if (!json) co_return refuse(json.error());
  HttpResponse response = co_await change_definition(std::move(call), std::move(*json), complete);
  co_return response;
}

Answer delete_definition(Call call) { return change_definition(std::move(call), {}, nullptr); }

}  // namespace naru::broker
