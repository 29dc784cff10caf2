// broker/api/change_scope.cpp
#include "broker/api/change_scope.hpp"

#include <cctype>

#include "broker/api/api_schemas.hpp"
#include "broker/net/http/query_warning.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/json/json_scan.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

// These names would narrow or redirect a change of any resource.
constexpr BytesView general_scope_names =
    "dry_run if_version idempotency_key local node lane device devices device_id client_id key "
    "topic filter prefix match where before until";
// Other APIs limit a deletion with these.
constexpr BytesView deletion_scope_names =
    "after since from to older_than newer_than age max_age keep offset limit count id vin vehicle "
    "vehicle_id only except exclude preview";
constexpr BytesView aws_scope_names =
    "thingName shadowName expectedVersion messageExpiry targets certificateId templateName";
// A change that ignores one of these parameters does no more than it was asked to.
constexpr BytesView harmless_parameters =
    "wait sort signals payloads messages reason force guest all";
// An empty value, as an unset variable gives it, would select all nodes or the classic shadow.
constexpr BytesView nonempty_parameters = "local shadow";

// The readers of all other bodies refuse every unknown field.
constexpr BytesView lenient_bodies =
    "MoveRequest BackupRequest RedriveRequest ConsumerRequest EntryRequest ShadowRequest";

constexpr std::size_t form_bytes_max = 16'384;

// Gives dry_run, dryRun and dry-run one spelling, and likewise guard, guard.condition and guard[0].
Bytes common_spelling(BytesView name) {
  Bytes spelling;
  for (const char each : name.substr(0, name.find_first_of(".["))) {
    const auto byte = static_cast<unsigned char>(each);
    if (std::isalnum(byte) != 0) spelling += lower_letter(static_cast<char>(byte));
  }
  return spelling;
}

// Returns "streams" for "v1/streams/{stream}/records".
BytesView collection_of(BytesView pattern) {
  take_until(pattern, '/');
  return take_until(pattern, '/');
}

// The names that would narrow or redirect the change of one route.
class ScopeNames {
 public:
  explicit ScopeNames(const RouteRow& row) {
    add(general_scope_names);
    add(aws_scope_names);
    const bool decides_held = row.policy.effect == Effect::held_commands;
    if (row.method == "DELETE" || decides_held) add(deletion_scope_names);
    if (decides_held) add(body_field_names("HeldCommand"));
    for (const RouteRow& other : route_table()) {
      if (collection_of(other.pattern) != collection_of(row.pattern)) continue;
      add(other.parameters);
      if (other.pattern == row.pattern) add(body_field_names(other.operation.request));
      for (BytesView path = other.pattern; !path.empty();) {
        if (const BytesView segment = take_until(path, '/'); segment.starts_with('{')) add(segment);
      }
    }
    if (row.policy.effect == Effect::one_node) spellings_.erase("local");
  }

  bool narrows(BytesView name, BytesView value) const {
    const Bytes spelling = common_spelling(name);
    if (value == "false" && (spelling == "dryrun" || spelling == "local")) return false;
    const bool is_plural =
        spelling.ends_with('s') && spellings_.contains(spelling.substr(0, spelling.size() - 1));
    return is_plural || spellings_.contains(spelling);
  }

 private:
  void add(BytesView names) {
    while (!names.empty()) {
      const BytesView each = take_until(names, ' ');
      if (!is_known_parameter(harmless_parameters, each)) spellings_.insert(common_spelling(each));
    }
  }

  std::set<Bytes> spellings_;
};

// REQUIRES: the row is in route_table().
const ScopeNames& scope_names_of(const RouteRow& row) {
  static const std::vector<ScopeNames> all(route_table().begin(), route_table().end());
  return all[static_cast<std::size_t>(&row - route_table().data())];
}

HttpResponse refuse_scope_name(const RouteRow& row, BytesView place, BytesView name) {
  const Bytes fields = body_field_names(row.operation.request);
  Bytes text{row.method};
  text.append(" /").append(row.pattern).append(" does not support the ").append(place);
  text.append(" '").append(name.substr(0, 80)).append("', so nothing was changed; it takes ");
  text.append(row.parameters.empty() ? "no query" : "in the query: ").append(row.parameters);
  text.append(fields.empty() ? ", and no body" : ", and in the body: ").append(fields);
  return refuse(400, text);
}

std::optional<HttpResponse> check_query_scope(const RouteRow& row, const HttpRequest& request) {
  if (request.target.find('=', request.target.find('#')) != Bytes::npos) {
    return refuse(400, "the query parameters after '#' would be ignored; write # as %23");
  }
  if (request.query.empty()) return std::nullopt;
  const auto target = parse_target(request.target);
  for (const auto& [parameter, value] : request.query) {
    if (is_known_parameter(harmless_parameters, parameter)) continue;
    if (!is_known_parameter(row.parameters, parameter)) {
      if (!scope_names_of(row).narrows(parameter, value)) continue;
      return refuse_scope_name(row, "query parameter", parameter);
    }
    if (target && target->conflicting.contains(parameter)) {
      return refuse(400, "query parameter '" + parameter + "' has several values; give only one");
    }
    if (value.empty() && is_known_parameter(nonempty_parameters, parameter)) {
      return refuse(400, "query parameter '" + parameter + "' is empty; give a value, or omit it");
    }
    if (parameter != "local") continue;
    if (const auto local = flag_parameter(request.query, parameter); !local)
      return refuse(local.error());
  }
  return std::nullopt;
}

// `curl -X DELETE -d key=car-1` sends such a body.
std::optional<HttpResponse> check_form_scope(const RouteRow& row, BytesView body) {
  const auto form = parse_target(Bytes{"/?"}.append(body.substr(0, form_bytes_max)));
  if (!form) return std::nullopt;
  for (const auto& [field, value] : form->query) {
    if (scope_names_of(row).narrows(field, value)) return refuse_scope_name(row, "field", field);
  }
  return std::nullopt;
}

std::optional<HttpResponse> check_body_scope(const RouteRow& row, BytesView body) {
  const BytesView schema = row.operation.request;
  if (body.empty() || (!schema.empty() && !is_known_parameter(lenient_bodies, schema)))
    return std::nullopt;
  const JsonSpan whole = whole_json(body);
  if (whole.kind != JsonSpan::Kind::object) {
    return schema.empty() ? check_form_scope(row, body) : std::nullopt;
  }
  Bytes accepted = body_field_names(schema), scratch;
  // A client may put back the object that it has read.
  if (row.method == "PUT") accepted.append(" ").append(body_field_names(row.operation.response));
  JsonWalk::Entry member;
  for (JsonWalk walk{whole.raw}; walk.next(member);) {
    const BytesView field = said({JsonSpan::Kind::text, member.name}, scratch);
    if (member.value.kind == JsonSpan::Kind::null || is_known_parameter(accepted, field)) continue;
    if (scope_names_of(row).narrows(field, member.value.raw))
      return refuse_scope_name(row, "field", field);
  }
  return std::nullopt;
}

}  // namespace

std::optional<HttpResponse> refuse_ignored_scope(const RouteRow& row, const HttpRequest& request) {
  // The node that the client asked has checked a forwarded request, and may have added parameters.
  if (row.method == "GET" || request.passed_on || row.policy.effect == Effect::nothing) {
    return std::nullopt;
  }
  if (auto refusal = check_query_scope(row, request)) return refusal;
  return check_body_scope(row, request.body);
}

}  // namespace naru::broker
