// broker/services/commands/request_caller.cpp
#include "broker/services/commands/request_caller.hpp"

#include "broker/auth/role.hpp"
#include "broker/calls/call.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/base64.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr BytesView caller_parameter = "forwarded_caller";

RequestCaller caller_of_grant(const HttpRequest& request) {
  const HttpGrant& grant = request.grant;
  RequestCaller caller{{request.caller, grant.token_id},
                       grant.role.empty() || grant.role == name_of(Role::admin)};
  caller.has_time_range = grant.times.has_value();
  CommandSender& sender = caller.sender;
  if (grant.commands.empty()) return caller;
  sender.is_limited = true;
  sender.records_version = grant.records_version;
  sender.ends_at = grant.expires_at;
  const bool has_end = grant.times && grant.times->to != GrantedTimes::no_end;
  if (has_end && (sender.ends_at == 0 || grant.times->to < sender.ends_at))
    sender.ends_at = grant.times->to;
  return caller;
}

}  // namespace

RequestCaller caller_of(const HttpRequest& request) {
  const Bytes attached = text_parameter(request.query, caller_parameter);
  if (!request.caller.empty() || attached.empty()) return caller_of_grant(request);
  RequestCaller caller;
  BytesView parts = attached;
  const auto take_part = [&parts](auto& row) {
    return storage::decode_row(decode_base64url(take_until(parts, '.')).value_or(""), row);
  };
  if (!take_part(caller) || (!parts.empty() && !take_part(caller.sender.mqtt.emplace())))
    return {{}, false};
  return caller;
}

std::uint64_t age_on_this_node(std::optional<Instant> arrival) {
  const Instant now = SystemClock{}.now();
  const auto age = std::chrono::duration_cast<Millis>(now - arrival.value_or(now));
  return static_cast<std::uint64_t>(age.count());
}

void attach_caller(HttpRequest& request, const RequestCaller& caller) {
  Bytes value = encode_base64url(storage::encode_row(caller));
  if (caller.sender.mqtt)
    value.append(".").append(encode_base64url(storage::encode_row(*caller.sender.mqtt)));
  set_parameter(request, caller_parameter, value);
}

void attach_caller(HttpRequest& request, WallMillis now) {
  if (request.caller.empty()) return;
  RequestCaller caller = caller_of_grant(request);
  caller.arrived_at = now - age_on_this_node(request.arrival);
  attach_caller(request, caller);
}

std::optional<HttpResponse> refuse_attached_caller(const HttpRequest& request) {
  if (request.passed_on || !request.query.contains(caller_parameter)) return std::nullopt;
  return refuse(400, "query parameter 'forwarded_caller' is reserved for the nodes; omit it");
}

Result<Bytes> own_id(const CommandSender& sender, Bytes chosen) {
  const Bytes suffix = "-" + sender.token_id;
  if (!sender.is_limited || chosen.ends_with(suffix)) return chosen;
  if (chosen.size() + suffix.size() <= command_id_max) return chosen + suffix;
  return Error{Errc::invalid, "the id of a token that is limited to command names can have " +
                                  std::to_string(command_id_max - suffix.size()) + " bytes"};
}

bool finds_by_chosen_id(const HttpRequest& request) {
  const RequestCaller caller = caller_of(request);
  return !caller.sender.name.empty() && !caller.sender.is_limited && !caller.has_time_range;
}

std::optional<HttpResponse> use_only_match(const std::vector<ChosenIdMatch>& matches, Bytes& id) {
  if (matches.size() == 1) id = matches.front().stored_id;
  if (matches.size() <= 1) return std::nullopt;
  const auto describe = [](const ChosenIdMatch& match) {
    return "'" + match.stored_id + "' of " + match.sender_name;
  };
  return refuse(409, std::to_string(matches.size()) + " senders have chosen the id '" + id +
                         "'; use a stored id, such as " + describe(matches[0]) + " or " +
                         describe(matches[1]));
}

bool may_have_sent_earlier(const RequestCaller& caller, const CommandSender& stored) {
  return stored.name.empty() && !caller.has_time_range && !caller.sender.mqtt;
}

}  // namespace naru::broker
