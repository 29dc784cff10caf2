// broker/api/format_check.hpp
//
// Checks a request against the format version before it is forwarded, because a node of an earlier
// release could not name the reason.
//
// A coroutine on shard 0.
#pragma once

#include "broker/api/route_table.hpp"

namespace naru::broker {

// The values of RoutePolicy::feature. Each leaves a malformed request to its route.
template <const Feature& feature>
Result<void> needs(const HttpRequest& /*request*/, FormatVersion version) {
  return require_feature(version, feature);
}
// For the PUT of a definition, whose body `checks` examine.
template <auto... checks>
Result<void> needs_of_definition(const HttpRequest& request, FormatVersion version) {
  Result<void> fits;
  if (request.query.contains("if_version"))
    fits = require_feature(version, feature::definition_versions);
  ((fits = fits ? checks(request, version) : fits), ...);
  return fits;
}
Result<void> needs_of_filter(const HttpRequest& request, FormatVersion version);
Result<void> needs_of_positions(const HttpRequest& request, FormatVersion version);
Result<void> needs_of_token(const HttpRequest& request, FormatVersion version);
Result<void> needs_of_expressions(const HttpRequest& request, FormatVersion version);
Result<void> needs_of_rule(const HttpRequest& request, FormatVersion version);
Result<void> needs_of_sink(const HttpRequest& request, FormatVersion version);
Result<void> needs_of_watch(const HttpRequest& request, FormatVersion version);  // Alert or trip.
Result<void> needs_of_zone(const HttpRequest& request, FormatVersion version);
Result<void> needs_of_open_alerts(const HttpRequest& request, FormatVersion version);
Result<void> needs_of_command(const HttpRequest& request, FormatVersion version);
Result<void> needs_of_campaign(const HttpRequest& request, FormatVersion version);

// Returns a refusal if the request needs a later format version. It first waits a few seconds if
// the version can rise, as it does just after a cluster has formed.
// REQUIRES: the call outlives the coroutine.
awaitable<std::optional<HttpResponse>> refuse_later_format(const Call* call, const RouteRow* row);

}  // namespace naru::broker
