// broker/api/history/device_distance.cpp
//
// /v1/devices/DEVICE/distance: reads a device's samples for a DistanceJob, and runs that on the
// reader thread in short steps. If the distance stays open, and the search may have missed a late
// report, it is repeated through all later records.
#include "broker/api/history/history_routes.hpp"
#include "broker/api/history/lost_times.hpp"
#include "broker/api/history/sample_search.hpp"
#include "broker/calls/ask.hpp"
#include "broker/fleet/alert/watch_rows.hpp"
#include "broker/fleet/distance/distance_job.hpp"
#include "broker/fleet/distance/distance_json.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

struct DistancePlan {
  DistanceQuery query;
  bool is_defined = false;  // Cleared if no trip definition applies to the device.
  bool has_state = false;
};

// Returns null if the name is empty and no definition applies.
Result<const CompiledDefinition*> choose_trip(const AlertSet* set, BytesView device,
                                              BytesView name) {
  const CompiledDefinition* chosen = nullptr;
  for (const CompiledDefinition& trip :
       set != nullptr ? std::span{set->trips()} : std::span<const CompiledDefinition>{}) {
    if (name.empty() ? !trip.applies_to(device) : trip.name != name) continue;
    if (chosen == nullptr || (trip.odometer && !chosen->odometer)) chosen = &trip;
  }
  if (chosen != nullptr || name.empty()) return chosen;
  return Error{Errc::not_found,
               "there is no trip '" + Bytes{name.substr(0, 80)} + "'; see naru trip list"};
}

std::shared_ptr<const AlertSet> compile_usual_trip() {
  const std::array trips{TripDefinition{.name = "drive", .begin = "speed > 5", .for_ms = 300'000}};
  return AlertSet::compile({}, trips).value();
}

Result<DistancePlan> plan_distance(ShardCore& core, DistanceQuery query, BytesView trip_name) {
  const FleetSettings& fleet = core.settings().fleet;
  const auto trip = choose_trip(fleet.alerts.get(), query.device, trip_name);
  if (!trip) return trip.error();
  query.set = *trip != nullptr ? fleet.alerts->with_only(**trip) : compile_usual_trip();
  query.zones = fleet.zones;
  const DeviceTable& table = core.lanes().lane(cluster::lane_of(query.device)).devices();
  const auto copy_row = [&](DeviceRowKind kind) {
    const Bytes* const row = table.find({kind, query.device});
    return row != nullptr ? *row : Bytes{};
  };
  query.tags_row = copy_row(DeviceRowKind::tags);
  query.tag_history_row = copy_row(DeviceRowKind::tag_history);
  const MeasurementTimes erased = committed_erased_times(table, query.device);
  for (const TimeSpan& span : erased.spans()) query.erased.add(span);
  const bool has_state = table.find({DeviceRowKind::state, query.device}) != nullptr;
  return DistancePlan{std::move(query), *trip != nullptr, has_state};
}

Error distance_timeout() {
  return {Errc::unavailable, "the range takes too long to read; choose a shorter range of time"};
}

// NOLINTBEGIN(performance-unnecessary-value-param): coroutines.
// A parked car can be silent for days. Each further search reads only the time before the last one.
awaitable<Result<void>> add_samples(Control* control, SampleSearch search,
                                    std::shared_ptr<DistanceJob> job, Patience patience) {
  constexpr WallMillis hour = 3'600'000;
  constexpr std::array look_backs{2 * hour, 26 * hour, distance_search_ms, WallMillis{UINT64_MAX}};
  const WallMillis from = search.times.from;
  const std::shared_ptr<SampleSearch::Findings> findings = search.findings;
  search.take = [job](const auto& samples) { job->add(samples); };
  search.needs_later = [job](WallMillis searched_to) { return job->needs_later(searched_to); };
  for (std::size_t round = 0;; ++round) {
    const Result<bool> is_complete = co_await search_samples(control, search, patience);
    if (!is_complete) co_return is_complete.error();
    if (!*is_complete) co_return distance_timeout();
    findings->has_passed_erased |= search.findings->has_passed_erased;
    if (round == look_backs.size() || !findings->has_stream || search.findings->has_first_record ||
        !job->needs_earlier(search.times.from))
      co_return Result<void>{};
    search.received_before = search.times.from;
    search.times.from = from - std::min(from, look_backs.at(round));
    search.findings = std::make_shared<SampleSearch::Findings>();
  }
}

awaitable<Result<DistanceAnswer>> run_distance_job(Control* control,
                                                   std::shared_ptr<DistanceJob> job,
                                                   Patience patience) {
  using Step = Result<std::optional<DistanceAnswer>>;
  while (!patience.over()) {
    std::function<Step(const storage::KvStore&)> step = [job](const storage::KvStore&) -> Step {
      const Result<bool> has_ended = job->run(2'000);
      if (!has_ended) return has_ended.error();
      return *has_ended ? std::optional{job->finish()} : std::nullopt;
    };
    const Step answer = co_await ask_store<Step>(control, std::move(step));
    if (!answer) co_return answer.error();
    if (const std::optional<DistanceAnswer>& done = *answer) co_return *done;
  }
  co_return distance_timeout();
}

awaitable<Result<DistanceAnswer>> measure_distance(Call call, SampleSearch search,
                                                   DistancePlan plan) {
  const auto job = std::make_shared<DistanceJob>(plan.query);
  auto reading =
      add_samples(call.control, search, job, Patience{call.request, device_scan_seconds});
  const Result<void> read = co_await std::move(reading);
  if (!read) co_return read.error();
  const SampleSearch::Findings& findings = *search.findings;
  if (!findings.has_stream && (plan.has_state || !findings.has_rule)) {
    co_return Error{Errc::not_found,
                    "no stream has the reports of this device; define a stream, and a rule that "
                    "writes the reports to it with the device's id as its key"};
  }
  // The erasure of a whole device leaves no note of its times.
  if (findings.is_expired || (findings.has_passed_erased && !job->has_samples()))
    job->note_expired();
  auto running = run_distance_job(call.control, job, Patience{call.request, device_scan_seconds});
  co_return co_await std::move(running);
}

}  // namespace

// GET /v1/devices/DEVICE/distance?from=&to=&parked=&trip=&stream=&exhaustive=
Answer get_device_distance(Call call) {
  auto search = parse_sample_search(call.request);
  if (!search) co_return refuse(search.error());
  const WallMillis now = call.control->wall();
  const auto ends_parked = flag_parameter(call.request.query, "parked");
  if (!ends_parked) co_return refuse(ends_parked.error());
  if (*ends_parked && search->times.to == UINT64_MAX)
    co_return refuse(400, "parked needs to: the time at which the vehicle was locked");
  if (search->times.to == UINT64_MAX) search->times.to = std::max(now, search->times.from);
  DistanceQuery query;
  query.device = search->device;
  query.range = {search->times.from, search->times.to};
  query.now = now;
  query.ends_parked = *ends_parked && query.range.to <= now;
  const Result<MeasurementTimes> lost = co_await find_lost_times(call.mirror);
  if (!lost) co_return refuse(lost.error());
  query.erased = *lost;  // The way between the reports around such a time cannot be dated.
  Question<Result<DistancePlan>> question =
      [query, name = text_parameter(call.request.query, "trip")](ShardCore& core) {
        return plan_distance(core, query, name);
      };
  const Result<DistancePlan> plan = co_await ask<Result<DistancePlan>>(
      call.control, call.control->shard_of(query.device), std::move(question));
  if (!plan) co_return refuse(plan.error());

  Result<DistanceAnswer> answer = co_await measure_distance(call, *search, *plan);
  if (answer && answer->status == DistanceStatus::waiting && search->findings->may_miss_late) {
    search->is_exhaustive = true;
    search->findings = std::make_shared<SampleSearch::Findings>();
    Result<DistanceAnswer> repeated = co_await measure_distance(call, *search, *plan);
    if (repeated) answer = std::move(repeated);  // The first bounds hold without later reports.
  }
  if (!answer) co_return refuse(answer.error());
  search->findings->overlaps_loss = lost->overlaps(query.range.from, query.range.to);
  std::vector<HistoryWarning> warnings = search->findings->list();
  if (answer->is_odometer_behind) warnings.push_back(odometer_warning);
  Bytes body = distance_json(plan->query, plan->is_defined, *answer);
  co_return HttpResponse{200, with_history_warnings(std::move(body), warnings), {}};
}
// NOLINTEND(performance-unnecessary-value-param)

}  // namespace naru::broker
