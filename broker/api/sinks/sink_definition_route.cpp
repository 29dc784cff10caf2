// broker/api/sinks/sink_definition_route.cpp
//
// PUT /v1/sinks/NAME stores no option that a node of the cluster's format version could not read.
#include <nlohmann/json.hpp>

#include "broker/api/records/record_routes.hpp"
#include "broker/api/sinks/sink_routes.hpp"
#include "broker/calls/control.hpp"
#include "storage/base/format_version.hpp"

namespace naru::broker {
namespace {

constexpr Feature sink_start{6, "defining start_at"};

awaitable<Result<Bytes>> check_sink_format(const Call* call, Bytes json) {
  if (parse_json(json).value_or(Json{}).contains("start_at")) {
    const auto fits = require_feature(call->control->format().version, sink_start);
    if (!fits) co_return Error{Errc::busy, fits.error().text};
  }
  co_return json;
}

}  // namespace

Answer put_sink(Call call) { return put_completed_definition(std::move(call), check_sink_format); }

}  // namespace naru::broker
