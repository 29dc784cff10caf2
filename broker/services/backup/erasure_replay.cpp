// broker/services/backup/erasure_replay.cpp
#include "broker/services/backup/erasure_replay.hpp"

#include <nlohmann/json.hpp>

#include "broker/calls/control.hpp"
#include "broker/net/http/target.hpp"
#include "broker/records/record_calls.hpp"

namespace naru::broker {
namespace {

// A device behind a gateway has no connection of its own.
bool has_returned_since(const HttpResponse& presence, WallMillis erased_at) {
  const Json device = parse_json(presence.body).value_or(Json::object());
  for (const char* field : {"connected_at", "last_seen"}) {
    if (device.contains(field) && device.at(field).is_number())
      return device.at(field).get<WallMillis>() > erased_at;
  }
  return false;
}

}  // namespace

std::vector<std::pair<Bytes, Bytes>> ErasureReplay::pending() const {
  std::vector<std::pair<Bytes, Bytes>> found;
  if (const auto& records = mirror_.records()) {
    storage::each_definition(
        *records, pending_erasure_kind,
        [&found](const Bytes& name, const Bytes& value) { found.emplace_back(name, value); });
  }
  return found;
}

// A device that has returned keeps what it has sent since, so it only loses a range.
awaitable<HttpResponse> ErasureReplay::erase(Decision decision) {
  storage::ErasureScope scope = std::move(decision.erasure).value_or(storage::ErasureScope{});
  const Bytes path = write_path({"v1", "devices", scope.device});
  bool is_whole = scope.is_whole();
  if (is_whole) {
    const Call get = call_.derive("GET", path);
    HttpResponse presence = co_await serve_(get);
    if (presence.status != 200 && presence.status != 404) co_return presence;
    is_whole = !has_returned_since(presence, decision.at);
  }
  Call call = call_.derive("DELETE", path);
  if (!is_whole) {
    set_parameter(call.request, "from", std::to_string(std::min(scope.from, decision.at)));
    set_parameter(call.request, "to", std::to_string(std::min(scope.to, decision.at)));
  }
  if (scope.any_key) set_parameter(call.request, "any_key", "true");
  co_return co_await serve_(std::move(call));
}

awaitable<bool> ErasureReplay::try_all() {
  const std::vector<std::pair<Bytes, Bytes>> erasures = pending();
  for (const auto& each : erasures) {
    if (call_.request.abandoned() || call_.control->home_elsewhere(RecordSet::key) != 0) break;
    Decision decision = decode_decision(each.second).value_or(Decision{});
    const HttpResponse response = co_await erase(std::move(decision));
    if (response.status != 200) {
      failure_ = reason_of(response);
      continue;
    }
    RecordSet::Change change{Bytes{pending_erasure_kind}, each.first, std::nullopt, std::nullopt};
    co_await commit_record(call_.control, std::move(change), call_.request.abandoned);
  }
  if (!erasures.empty()) co_await call_.mirror->refresh();
  co_return erasures.empty();
}

awaitable<void> ErasureReplay::run() {
  constexpr unsigned first_copy_moments = 5, retry_moments = 50;
  while (!call_.request.abandoned()) {
    const bool has_copy = mirror_.records() != nullptr;
    const bool is_done = co_await try_all();
    if (has_copy && is_done) break;
    co_await Patience::pause(has_copy ? retry_moments : first_copy_moments);
  }
}

Bytes ErasureReplay::problem() const {
  const std::size_t count = pending().size();
  if (count == 0) return {};
  return "the restore has brought back erased data, which the broker is erasing again; erasures "
         "left: " +
         std::to_string(count) + (failure_.empty() ? "" : "; " + failure_);
}

}  // namespace naru::broker
