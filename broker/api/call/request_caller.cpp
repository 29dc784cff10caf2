// broker/api/call/request_caller.cpp
#include "broker/api/call/request_caller.hpp"

#include "broker/api/call/call.hpp"
#include "broker/api/call/command_request.hpp"
#include "broker/auth/role.hpp"
#include "storage/base/base64.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr BytesView caller_parameter = "forwarded_caller";

RequestCaller caller_of_grant(const HttpRequest& request) {
  const HttpGrant& grant = request.grant;
  RequestCaller caller{
      {request.source.empty() ? request.caller : "source:" + request.source, grant.token_id},
      grant.role.empty() || grant.role == name_of(Role::admin)};
  if (grant.commands.empty()) return caller;
  CommandSender& sender = caller.sender;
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
  if (!request.passed_on || attached.empty()) return caller_of_grant(request);
  RequestCaller caller;
  if (!storage::decode_row(decode_base64url(attached).value_or(""), caller)) return {{}, false};
  return caller;
}

CommandSender sender_of(const HttpRequest& request, FormatVersion version) {
  const CommandSender sender = caller_of(request).sender;
  return supports(version, Feature::command_senders) ? sender
                                                     : CommandSender{.ends_at = sender.ends_at};
}

void attach_caller(HttpRequest& request) {
  if (request.caller.empty() && request.source.empty()) return;
  set_parameter(request, caller_parameter,
                encode_base64url(storage::encode_row(caller_of_grant(request))));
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

}  // namespace naru::broker
