// broker/api/own_ids.cpp
#include "broker/api/call/own_ids.hpp"

#include <algorithm>

#include "broker/api/call/api.hpp"
#include "broker/api/call/command_request.hpp"
#include "broker/api/call/request_caller.hpp"
#include "broker/api/command_limit.hpp"

namespace naru::broker {
namespace {

// Returns the length of the path of the command or campaign that the route is about, or 0.
std::size_t segments_through_id(const RouteRow& row) {
  if (row.pattern.starts_with("v1/devices/{device}/commands/{id}")) return 5;
  return row.pattern.starts_with("v1/campaigns/{id}") ? 3 : 0;
}

}  // namespace

Result<Bytes> own_id(const CommandSender& sender, Bytes chosen) {
  const Bytes suffix = "-" + sender.token_id;
  if (!sender.is_limited || chosen.ends_with(suffix)) return chosen;
  if (chosen.size() + suffix.size() <= command_id_max) return chosen + suffix;
  return Error{Errc::invalid, "the id of a token that is limited to command names can have " +
                                  std::to_string(command_id_max - suffix.size()) + " bytes"};
}

awaitable<std::optional<HttpResponse>> resolve_own_id(Call* call, const RouteRow* row) {
  HttpRequest& request = call->request;
  const std::size_t segments = request.grant.commands.empty() ? 0 : segments_through_id(*row);
  if (segments == 0) co_return std::nullopt;
  const Result<Bytes> id = own_id(caller_of(request).sender, request.path[segments - 1]);
  if (!id || *id == request.path[segments - 1]) co_return std::nullopt;
  std::vector<Bytes> path = request.path;
  path.resize(segments);
  path.back() = *id;
  Answer finding = call_api(lookup_call(*call, std::move(path)));
  HttpResponse found = co_await std::move(finding);
  if (found.status == 404) co_return std::nullopt;
  if (found.status != 200) co_return found;
  request.path[segments - 1] = *id;
  request.target = write_path(request.path) +
                   request.target.substr(std::min(request.target.find('?'), request.target.size()));
  co_return std::nullopt;
}

}  // namespace naru::broker
