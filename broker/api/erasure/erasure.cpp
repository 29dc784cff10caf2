// broker/api/erasure/erasure.cpp
//
// DELETE /v1/devices/DEVICE
#include <algorithm>
#include <utility>

#include "broker/api/erasure/erasure_routes.hpp"
#include "broker/calls/peer_call.hpp"
#include "broker/calls/query_times.hpp"
#include "broker/services/backup/decision_notes.hpp"
#include "broker/services/erasure/erase_device.hpp"
#include "broker/text/date_alone.hpp"

namespace naru::broker {
namespace {

// Any doubt about the range is an error, because a request without one erases everything.
Result<storage::ErasureScope> read_erasure_scope(const HttpRequest& request) {
  constexpr WallMillis millis_min = 100'000'000'000;  // Today's Unix seconds are below this.
  const auto invalid = [](const Bytes& text) {
    return Error{Errc::invalid, text + "; nothing was erased"};
  };
  const Query& query = request.query;
  if (!is_erasable_id(request.path[2]))
    return invalid("this is not a device id of at most 512 bytes");
  if (!request.body.empty())
    return invalid("an erasure takes no body, so give from and to in the query");
  if (query.empty() && request.target.find('?') != Bytes::npos)
    return invalid("the query is empty, so give from and to, or all=true");
  for (const auto& [name, value] : query) {
    if (name != "from" && name != "to" && name != "any_key")
      return invalid("query parameter '" + name.substr(0, 80) +
                     "' is not one of from, to, all and any_key");
    if (value.empty()) return invalid("query parameter '" + name + "' is empty");
  }
  if (query.contains("from") != query.contains("to"))
    return invalid("a range needs both from and to");
  const Result<QueryTimes> times = query_times(query);
  if (!times) return invalid(times.error().text);
  if (query.contains("to") && is_date_alone(query.find("to")->second))
    return invalid("to: a date alone means 00:00 and would spare that day, so add a time of day");
  if (times->to < millis_min || (times->from != 0 && times->from < millis_min))
    return invalid("from and to must be Unix milliseconds, not seconds");
  const Result<bool> any_key = flag_parameter(query, "any_key");
  if (!any_key) return invalid(any_key.error().text);
  storage::ErasureScope scope{request.path[2], times->from, times->to, *any_key};
  if (query.contains("to") && scope.is_whole()) --scope.to;  // A range never ends the session.
  return scope;
}

// Removes `all` from the request, because the node that it is forwarded to refuses it. Returns
// nothing if the request has none.
Result<std::optional<bool>> take_all_parameter(HttpRequest& request) {
  if (!request.query.contains("all")) return std::optional<bool>{};
  const Bytes value{text_parameter(request.query, "all")};
  const auto target = parse_target(request.target);
  if ((value != "true" && value != "false") || (target && target->conflicting.contains("all")))
    return Error{Errc::invalid,
                 "query parameter 'all' must be either true or false; nothing was erased"};
  request.target.resize(std::min(request.target.find('?'), request.target.size()));
  for (const auto& [name, other] : std::exchange(request.query, {})) {
    if (name != "all") set_parameter(request, name, other);
  }
  return std::optional{value == "true"};
}

}  // namespace

std::optional<HttpResponse> check_erasure(HttpRequest& request) {
  const Result<std::optional<bool>> all = take_all_parameter(request);
  if (!all) return refuse(all.error());
  const auto scope = read_erasure_scope(request);
  if (!scope) return refuse(scope.error());
  if (!scope->is_whole() && all->value_or(false))
    return refuse(400,
                  "all=true contradicts from and to, so omit one or the other; nothing was erased");
  if (scope->is_whole() && !all->value_or(false))
    return refuse(
        400, "an erasure needs from and to, or all=true for the whole device; nothing was erased");
  if (scope->any_key && !request.grant.devices.empty() && request.grant.devices != "*")
    return refuse(
        403, "any_key can erase the records of other devices; use a token for the whole fleet");
  return std::nullopt;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
Answer erase_device(Call call) {
  const auto scope = read_erasure_scope(call.request);
  if (!scope) co_return refuse(scope.error());
  co_return encode_reply<EraseDevice>(co_await EraseDevice::serve(std::move(call), *scope));
}

Answer note_erasure(Call call, HttpResponse response) {
  const auto scope = read_erasure_scope(call.request);
  if (response.status != 200 || !scope) co_return response;
  Decision decision{.erasure = *scope};
  const bool is_noted = co_await note_decision(std::move(call), std::move(decision));
  if (is_noted) co_return response;
  co_return refuse(503,
                   "the data is erased, but a restore would bring it back, because the erasure "
                   "could not be noted; see naru status, and repeat the request");
}

}  // namespace naru::broker
