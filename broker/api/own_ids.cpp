// broker/api/own_ids.cpp
#include "broker/api/own_ids.hpp"

#include <algorithm>

#include "broker/api/api.hpp"
#include "broker/api/command_limit.hpp"
#include "broker/services/commands/request_caller.hpp"

namespace naru::broker {

awaitable<std::optional<HttpResponse>> resolve_own_id(Call* call, const RouteRow* row) {
  HttpRequest& request = call->request;
  const std::size_t segment = row->policy.own_id;
  if (segment == 0 || request.grant.commands.empty()) co_return std::nullopt;
  const Result<Bytes> id = own_id(caller_of(request).sender, request.path[segment]);
  if (!id || *id == request.path[segment]) co_return std::nullopt;
  std::vector<Bytes> path = request.path;
  path.resize(segment + 1);
  path.back() = *id;
  HttpResponse found = co_await call_api(lookup_call(*call, path));
  if (found.status == 404) co_return std::nullopt;
  if (found.status != 200) co_return found;
  request.path[segment] = *id;
  request.target = write_path(request.path) +
                   request.target.substr(std::min(request.target.find('?'), request.target.size()));
  co_return std::nullopt;
}

}  // namespace naru::broker
