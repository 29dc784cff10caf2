// broker/api/streams/stream_definition.cpp
//
// PUT /v1/streams/NAME replaces a definition, but shortens a retention only by naming the new one.
#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/api/records/record_routes.hpp"
#include "broker/api/streams/stream_routes.hpp"
#include "broker/calls/control.hpp"
#include "broker/calls/lane_calls.hpp"
#include "broker/config/definitions.hpp"
#include "broker/records/record_mirror.hpp"
#include "storage/base/features_6.hpp"

namespace naru::broker {
namespace {

// Returns 0 if the stream is not configured, or if its retention is only a substitute.
std::int64_t retention_ms_in_force(const Call& call, const OptionSpec& spec) {
  const Bytes& name = call.request.path[2];
  const std::vector<NodeFacts::Stream> streams = call.control->facts().streams;
  const auto found = std::ranges::find(streams, name, &NodeFacts::Stream::name);
  if (found == streams.end()) return 0;
  const std::int64_t in_force = static_cast<std::int64_t>(found->retention_s) * 1000;
  if (in_force != spec.max) return in_force;
  const Bytes* const defined =
      call.mirror->records()->find(storage::definition_key(storage::stream_kind, name));
  return defined != nullptr && parse_stream_definition(name, *defined) ? in_force : 0;
}

// A stream that has lost its definition keeps all its records, so any default would shorten that.
awaitable<Result<void>> check_no_records_left(const Call* call) {
  Call listing = call->derive("GET", "/v1/streams");
  Answer asking = call->control->lanes() == nullptr
                      ? list_streams(std::move(listing))
                      : answer_from_all_lanes(std::move(listing), list_streams, merge_streams);
  const HttpResponse listed = co_await std::move(asking);
  const Bytes& name = call->request.path[2];
  const Json streams = parse_json(listed.body).value_or(Json::object()).value("streams", Json{});
  const bool has_records = std::ranges::any_of(streams, [&name](const Json& each) {
    return each.value("name", "") == name && each.value("records", std::uint64_t{0}) != 0;
  });
  if (listed.status == 200 && !has_records) co_return Result<void>{};
  co_return Error{Errc::busy, "stream " + name + (has_records ? " has" : " may have") +
                                  " records that are kept without limit; give its retention"};
}

awaitable<Result<Bytes>> complete_stream(const Call* call, Bytes json) {
  Json options = parse_json(json).value_or(Json{});
  if (options.contains("wait_for_sinks") || options.contains("follow_disk")) {
    const auto fits = require_feature(call->control->format().version, feature::retention_options);
    if (!fits) co_return Error{Errc::busy, fits.error().text};
  }
  if (!options.is_object() || options.contains("retention")) co_return json;
  const OptionSpec& spec = find_option(stream_options(), "retention")->spec;
  const std::int64_t in_force = retention_ms_in_force(*call, spec);
  if (in_force == 0) {
    const Result<void> checked = co_await check_no_records_left(call);
    if (!checked) co_return checked.error();
    co_return json;
  }
  const OptionValue by_default = parse_option(spec, spec.default_text).value();
  if (in_force <= std::get<std::int64_t>(by_default)) co_return json;
  options["retention"] = format_option(spec, in_force);
  co_return dump(options);
}

}  // namespace

Answer put_stream(Call call) { return put_completed_definition(std::move(call), complete_stream); }

}  // namespace naru::broker
