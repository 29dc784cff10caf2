// broker/api/request_caller.cpp
#include "broker/api/call/request_caller.hpp"

#include "broker/api/call/route_table.hpp"
#include "broker/auth/role.hpp"
#include "storage/base/base64.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr BytesView caller_parameter = "forwarded_caller";

// Other routes can refuse a parameter that they do not know, also on a node of an earlier release.
bool reads_caller(const HttpRequest& request) {
  const RouteRow* const row = choose_route(request.method, request.path).row;
  return row != nullptr && (row->route == post_command || row->route == post_campaign ||
                            row->route == read_records || row->route == redrive_letters);
}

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
  if (!reads_caller(request) || (request.caller.empty() && request.source.empty())) return;
  request.target += request.target.find('?') == Bytes::npos ? '?' : '&';
  request.target.append(caller_parameter).append("=");
  request.target += encode_base64url(storage::encode_row(caller_of_grant(request)));
}

std::optional<HttpResponse> refuse_attached_caller(const HttpRequest& request) {
  if (request.passed_on || !request.query.contains(caller_parameter)) return std::nullopt;
  return refuse(400, "query parameter 'forwarded_caller' is reserved for the nodes; omit it");
}

}  // namespace naru::broker
