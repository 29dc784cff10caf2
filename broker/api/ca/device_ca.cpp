// broker/api/ca/device_ca.cpp
//
// /v1/ca: the certificates, one-time tokens and templates of the device CA. Changes run on the node
// that leads the record set.
#include <nlohmann/json.hpp>

#include "broker/api/ca/ca_routes.hpp"
#include "broker/calls/control.hpp"
#include "broker/net/http/json_fields.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/services/provisioning/ca_records.hpp"
#include "broker/services/set/service_set.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "broker/text/json/exact_json.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t enrollment_lifetime_s = 7ULL * 24 * 3600;
constexpr auto ca_seconds_max = static_cast<std::uint64_t>(certificate_lifetime_max.count());

Answer answer_at_once(HttpResponse response) { co_return response; }

Answer refuse_without_ca() {
  return answer_at_once(
      refuse(409, "there is no device CA; run `naru ca init`, set device_ca and restart narud"));
}

Error no_such_identity(const Bytes& name) {
  return {Errc::not_found, "the device CA has no device or claim '" + name + "'"};
}

Json listed_certificate(const ListedCertificate& listed, WallMillis now) {
  const RegisteredCertificate& each = listed.certificate;
  return {{"id", each.id},
          {"name", listed.name},
          {"claim", listed.is_claim},
          {"template", listed.template_name.empty() ? Json{} : Json(listed.template_name)},
          {"state", each.revoked_at != 0 ? "revoked"
                    : each.is_valid(now) ? "valid"
                                         : "expired"},
          {"imported", each.is_imported},
          {"created_at", each.created_at},
          {"expires_at", each.expires_at},
          {"revoked_at", each.revoked_at != 0 ? Json(each.revoked_at) : Json{}}};
}

// Also reads a fingerprint as OpenSSL prints it.
Bytes normalized_id(const Bytes& text) {
  Bytes digits = text;
  std::erase(digits, ':');
  const std::optional<Bytes> bytes = decode_hex(digits);
  return bytes && !bytes->empty() ? encode_hex(*bytes) : text;
}

Json listed_template(const RecordSet::Entry& entry) {
  Json json{{"name", entry.name}};
  json.update(parse_json(entry.value).value_or(Json::object()));
  return json;
}

// Creates the identity if it is missing, and gives it the template of the request.
Result<DeviceIdentity*> open_identity(std::optional<DeviceIdentity>& identity, bool is_claim,
                                      const std::optional<Bytes>& template_name) {
  if (!identity) identity = DeviceIdentity{is_claim};
  if (identity->is_claim != is_claim) {
    return Error{Errc::busy,
                 is_claim ? "this name belongs to a device" : "this name belongs to a claim"};
  }
  if (template_name) identity->template_name = *template_name;
  return &*identity;
}

struct IssueRequest {
  std::optional<Bytes> csr, imported, template_name;
  std::optional<std::uint64_t> expires_s;
  bool is_claim = false;
};

Result<SignedCertificate> obtain_certificate(const DeviceRegistry& registry, const Bytes& name,
                                             const IssueRequest& wanted, WallMillis now) {
  if (wanted.imported) {
    auto parsed = parse_certificate(*wanted.imported);
    if (parsed && parsed->expires_at <= now)
      return Error{Errc::invalid, "the certificate has expired"};
    if (parsed && parsed->pem == registry.authority().pem()) {
      return Error{Errc::invalid, "this is the certificate of the device CA itself"};
    }
    return parsed;
  }
  const auto terms =
      registry.find_template(wanted.template_name.value_or(registry.template_of(name)));
  const Seconds lifetime =
      wanted.expires_s ? Seconds{*wanted.expires_s} : terms.value_or(DeviceTemplate{}).lifetime;
  return registry.authority().issue(name, wanted.csr, now, lifetime);
}

// A CaEdit that also fills in the body of the response.
template <class Record>
using AnsweringEdit = std::function<Result<void>(std::optional<Record>& record, Json& answer)>;
using IdentityEdit = AnsweringEdit<DeviceIdentity>;
using TemplateEdit = AnsweringEdit<Bytes>;

// `apply` is change_identity or change_template.
template <class Record>
Answer answer_ca_change(awaitable<Served<ChangedRecord>> (*apply)(Call, CaChange, CaEdit<Record>),
                        Call call, CaChange change, AnsweringEdit<Record> edit,
                        unsigned status = 200) {
  Json answer = Json::object();
  CaEdit<Record> fill = [&edit, &answer](std::optional<Record>& record) {
    return edit(record, answer);
  };
  Served<ChangedRecord> changed =
      co_await apply(std::move(call), std::move(change), std::move(fill));
  if (!changed) co_return std::move(changed.error());
  changed->add_missing_to(answer);
  co_return reply(answer, status);
}

}  // namespace

// GET /v1/ca/certificates?name=&expires_within_s=&limit=&after=
Answer list_certificates(Call call) {
  const Query& query = call.request.query;
  const auto limit = number_parameter(query, "limit", {1, 1000, 100});
  if (!limit) co_return refuse(limit.error());
  const auto within = number_parameter(query, "expires_within_s", {0, ca_seconds_max, 0});
  if (!within) co_return refuse(within.error());
  Json body{{"ca", nullptr}, {"certificates", Json::array()}, {"next", nullptr}};
  if (call.services->registry == nullptr) co_return reply(body);
  if (!call.services->registry->is_loaded()) {
    co_return refuse(503, "this node has not read the device registry yet; try again");
  }
  const WallMillis now = call.control->wall();
  CertificateQuery wanted{text_parameter(query, "name"), std::nullopt,
                          text_parameter(query, "after"), static_cast<std::size_t>(*limit)};
  if (query.contains("expires_within_s")) wanted.expires_by = now + *within * 1000;
  std::vector<ListedCertificate> page = call.services->registry->list(wanted);
  if (page.size() > wanted.limit) {
    page.pop_back();
    body["next"] = page.back().position;
  }
  body["ca"] = call.services->registry->authority_name();
  for (const ListedCertificate& each : page)
    body["certificates"].push_back(listed_certificate(each, now));
  co_return reply(body);
}

// POST /v1/ca/identities/NAME/certificates
Answer issue_certificate(Call call) {
  if (call.services->registry == nullptr) return refuse_without_ca();
  JsonFields fields{call.request.body, "csr certificate template claim expires_s", "{}"};
  const IssueRequest wanted{fields.text("csr"), fields.text("certificate"), fields.text("template"),
                            fields.number("expires_s", 1, ca_seconds_max),
                            fields.flag("claim").value_or(false)};
  fields.require(!wanted.imported || (!wanted.csr && !wanted.expires_s),
                 "a certificate to import cannot have csr or expires_s");
  if (const auto& error = fields.error()) return answer_at_once(refuse(*error));
  const Bytes name = call.request.path[3];
  IdentityEdit edit = [registry = call.services->registry, control = call.control, name, wanted](
                          std::optional<DeviceIdentity>& identity, Json& answer) -> Result<void> {
    const WallMillis now = control->wall();
    const auto opened = open_identity(identity, wanted.is_claim, wanted.template_name);
    if (!opened) return opened.error();
    const auto made = obtain_certificate(*registry, name, wanted, now);
    if (!made) return made.error();
    const RegisteredCertificate certificate{
        made->id, made->key_id, now, made->expires_at, 0, wanted.imported.has_value()};
    DeviceIdentity& owner = **opened;
    if (const auto added = owner.add(certificate); !added) return added.error();
    answer = listed_certificate({{}, name, owner.template_name, owner.is_claim, certificate}, now);
    answer["certificate"] = made->pem;
    if (!made->private_key_pem.empty()) answer["private_key"] = made->private_key_pem;
    return {};
  };
  return answer_ca_change(change_identity, std::move(call), {name}, std::move(edit), 201);
}

// DELETE /v1/ca/identities/NAME/certificates[/ID]
Answer revoke_certificates(Call call) {
  if (call.services->registry == nullptr) return refuse_without_ca();
  const Bytes name = call.request.path[3];
  const Bytes id = call.request.path.size() > 5 ? normalized_id(call.request.path[5]) : "";
  IdentityEdit edit = [now = call.control->wall(), name, id](
                          std::optional<DeviceIdentity>& identity, Json& answer) -> Result<void> {
    if (!identity) return no_such_identity(name);
    const std::vector<Bytes> ids = identity->revoke(id, now);
    if (ids.empty() && !id.empty()) {
      return Error{Errc::not_found, "'" + name + "' has no certificate with this id"};
    }
    answer = {{"name", name}, {"revoked", ids}};
    return {};
  };
  return answer_ca_change(change_identity, std::move(call), {.name = name, .is_urgent = true},
                          std::move(edit));
}

// POST /v1/ca/identities/NAME/token
Answer create_enrollment_token(Call call) {
  if (call.services->registry == nullptr) return refuse_without_ca();
  JsonFields fields{call.request.body, "template expires_s", "{}"};
  const std::optional<Bytes> template_name = fields.text("template");
  const auto seconds =
      fields.number("expires_s", 1, ca_seconds_max).value_or(enrollment_lifetime_s);
  if (const auto& error = fields.error()) return answer_at_once(refuse(*error));
  const Bytes name = call.request.path[3];
  IdentityEdit edit = [expires_at = call.control->wall() + seconds * 1000, name, template_name](
                          std::optional<DeviceIdentity>& identity, Json& answer) -> Result<void> {
    const auto opened = open_identity(identity, false, template_name);
    if (!opened) return opened.error();
    const Bytes secret = Bytes{enrollment_token_prefix} + encode_base64url(random_bytes(32));
    (*opened)->token = {enrollment_token_id(secret), expires_at};
    answer = {{"name", name}, {"token", secret}, {"expires_at", expires_at}};
    return {};
  };
  return answer_ca_change(change_identity, std::move(call), {name}, std::move(edit), 201);
}

// DELETE /v1/ca/identities/NAME
Answer remove_identity(Call call) {
  if (call.services->registry == nullptr) return refuse_without_ca();
  const Bytes name = call.request.path[3];
  IdentityEdit edit = [name](std::optional<DeviceIdentity>& identity,
                             Json& answer) -> Result<void> {
    if (!identity) return no_such_identity(name);
    identity.reset();
    answer = {{"name", name}, {"deleted", true}};
    return {};
  };
  return answer_ca_change(change_identity, std::move(call), {name}, std::move(edit));
}

// GET /v1/ca/templates
Answer list_templates(Call call) {
  const auto with_version = flag_parameter(call.request.query, "with_version");
  if (!with_version) return answer_at_once(refuse(with_version.error()));
  const auto to_json = [with_version = *with_version](const RecordSet::Entry& entry) {
    Json json = listed_template(entry);
    if (with_version) json["version"] = entry.version;
    return json;
  };
  return answer_with_page(std::move(call), Bytes{template_kind}, "templates", to_json);
}

// PUT /v1/ca/templates/NAME
Answer put_template(Call call) {
  if (call.services->registry == nullptr) return refuse_without_ca();
  const Bytes name = call.request.path[3];
  const auto if_version = parse_if_version(call.request.query);
  if (!if_version) return answer_at_once(refuse(if_version.error()));
  TemplateEdit edit = [name, body = call.request.body, has_version = if_version->has_value()](
                          std::optional<Bytes>& value, Json& answer) -> Result<void> {
    if (const auto checked = check_ca_name(name); !checked) return checked.error();
    Json json = parse_json(body).value_or(Json{});
    if (json.is_object() && json.value("name", Json{}) == Json(name)) json.erase("name");
    if (json.is_object() && has_version) json.erase("version");
    normalize_whole_numbers(json);
    const Bytes text = dump(json);
    if (const auto parsed = parse_template(name, text); !parsed) return parsed.error();
    value = text;
    answer = listed_template({name, 0, text});
    return {};
  };
  return answer_ca_change(change_template, std::move(call),
                          {.name = name, .if_version = *if_version}, std::move(edit));
}

// DELETE /v1/ca/templates/NAME
Answer delete_template(Call call) {
  if (call.services->registry == nullptr) return refuse_without_ca();
  const Bytes name = call.request.path[3];
  TemplateEdit edit = [registry = call.services->registry, name](std::optional<Bytes>& value,
                                                                 Json& answer) -> Result<void> {
    if (!value) return Error{Errc::not_found, "there is no template '" + name.substr(0, 80) + "'"};
    if (const std::size_t users = registry->count_users(name); users != 0) {
      return Error{Errc::busy, "the template is in use by " + std::to_string(users) +
                                   " of the devices and claims; remove them first"};
    }
    value.reset();
    answer = {{"name", name}, {"deleted", true}};
    return {};
  };
  return answer_ca_change(change_template, std::move(call), {name}, std::move(edit));
}

}  // namespace naru::broker
