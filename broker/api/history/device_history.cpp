// broker/api/history/device_history.cpp
//
// /v1/devices/DEVICE/history, track, events and trips: what the streams hold about one device.
#include "broker/api/history/history_routes.hpp"
#include "broker/api/history/lost_times.hpp"
#include "broker/api/history/sample_search.hpp"
#include "broker/calls/ask.hpp"
#include "broker/fleet/alert/open_trip.hpp"
#include "broker/fleet/alert/watch_rows.hpp"
#include "broker/fleet/history/signal_history.hpp"
#include "broker/fleet/history/track_formats.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {
namespace {

constexpr NumberRange history_points{2, history_points_max, 1'000};

Result<std::vector<Bytes>> parse_history_signals(BytesView list) {
  std::vector<Bytes> names;
  while (!list.empty()) {
    const BytesView name = trim(take_until(list, ','));
    if (name.empty() || !mqtt::valid_utf8(name) || names.size() == history_signals_max) {
      return Error{Errc::invalid, "signals must be at most " + std::to_string(history_signals_max) +
                                      " names with commas between them, such as speed,gps.lat"};
    }
    names.emplace_back(name);
  }
  return names;
}

Result<TrackLayout> parse_track_layout(const Query& query) {
  const Result<bool> segments = flag_parameter(query, "segments");
  const Result<bool> flags = flag_parameter(query, "flags");
  if (!segments) return segments.error();
  if (!flags) return flags.error();
  return TrackLayout{*segments, *flags};
}

// A response between nodes has no Warning header, so a file's warnings travel as parameters of its
// media type. move_track_warnings() takes them out again.
HttpResponse track_response(BytesView device, const DeviceTrack& track, const TrackFormat& format,
                            TrackLayout layout) {
  HttpResponse response{200, format.write(device, track, layout), {}, Bytes{format.media_type}};
  if (format.name == "geojson") return response;
  for (const HistoryWarning& warning : track_warnings(track))
    response.type.append(";warning=\"").append(warning.text).append("\"");
  return response;
}

// A built-in stream whose records are listed.
struct DeviceLog {
  BytesView list;
  Bytes AlertStreams::* stream;
  BytesView begin_field, end_field;
};
constexpr DeviceLog device_events{"events", &AlertStreams::alerts, "at", "at"};
constexpr DeviceLog device_trips{"trips", &AlertStreams::trips, "started_at", "ended_at"};

struct DeviceLogPage {
  // Returns false if the entry belongs to the next page.
  bool add(BytesView entry) {
    std::array<JsonSpan, 3> found;
    // A repeat serves those who follow the stream. A history has each event once.
    if (!scan_json(entry, fields, found) || found[2].raw == "true") return true;
    const auto begin = parse_number(found[0].raw), end = parse_number(found[1].raw);
    if (!begin || !end || *begin > times.to || *end < times.from) return true;
    if (room == 0 || entries.size() > history_bytes_max) return false;
    --room;
    entries.append(entries.empty() ? "" : ",").append(entry);
    return true;
  }

  DeviceLogPage(const DeviceLog& log, QueryTimes range, std::uint64_t limit)
      : fields{JsonPath{Bytes{log.begin_field}}, JsonPath{Bytes{log.end_field}},
               JsonPath{Bytes{"repeat"}}},
        times(range),
        room(limit) {}

  std::array<JsonPath, 3> fields;
  QueryTimes times;
  std::uint64_t room;
  Bytes entries;
};

// Why the list of a range of time may lack entries, although the stream has no more.
struct LogShortfall {
  std::optional<LeftOutSamples> left_out;
  // Set if the device has not reported up to the end of the range; 0 if it has no state.
  std::optional<WallMillis> reported_until;
};

LogShortfall find_shortfall(ShardCore& core, BytesView device, const DeviceLog& log,
                            QueryTimes times) {
  const DeviceTable& table = core.lanes().lane(cluster::lane_of(device)).devices();
  LogShortfall shortfall;
  const LeftOutSamples left_out = committed_left_out(table, device);
  if (left_out.count != 0 && left_out.from <= times.to && left_out.to >= times.from)
    shortfall.left_out = left_out;
  if (&log != &device_trips) return shortfall;
  const AlertSet* const set = core.settings().fleet.alerts.get();
  if (set != nullptr && is_counted_by_odometers(table, device, *set, {times.from, times.to}))
    shortfall.left_out.reset();
  const Result<DeviceState> state = decode_state(table.find({DeviceRowKind::state, device}));
  const WallMillis newest = state ? newest_time(state->reported.leaves(), UINT64_MAX) : 0;
  if (times.to != UINT64_MAX && newest < times.to) shortfall.reported_until = newest;
  return shortfall;
}

Bytes left_out_json(const LeftOutSamples& left_out) {
  JsonObjectWriter json;
  json.number("samples", left_out.count);
  json.number("from", left_out.from);
  json.number("to", left_out.to);
  return json.finish();
}

// NOLINTBEGIN(performance-unnecessary-value-param): coroutines.
Answer list_device_log(Call call, const DeviceLog* log) {
  const Bytes device = call.request.path[2];
  const auto times = query_times(call.request.query);
  if (!times) co_return refuse(times.error());
  const auto limit = number_parameter(call.request.query, "limit", {1, 1'000, 1'000});
  if (!limit) co_return refuse(limit.error());
  const Bytes cursor = text_parameter(call.request.query, "after");
  const auto after = parse_number(cursor);
  if (!after && !cursor.empty())
    co_return refuse(400, "after must be the `next` of the previous page");

  Question<std::optional<DeviceScan>> question = [device, log,
                                                  since = times->from](ShardCore& core) {
    return plan_device_scan(core, device, core.settings().fleet.streams.*log->stream, since);
  };
  std::optional<DeviceScan> scan = co_await ask<std::optional<DeviceScan>>(
      call.control, call.control->shard_of(device), std::move(question));
  const auto page = std::make_shared<DeviceLogPage>(*log, *times, *limit);
  Bytes next = "null";
  const Result<MeasurementTimes> lost = co_await find_lost_times(call.mirror);
  if (!lost) co_return refuse(lost.error());
  HistoryWarnings warnings;
  warnings.overlaps_loss = !after && lost->overlaps(times->from, times->to);  // On the first page.
  if (scan) {
    scan->next = after.value_or(0);
    scan->may_be_trimmed &= scan->next < scan->first;  // Or else an earlier page has warned.
    DeviceRecordVisitor visit = [page, log](const auto&, const storage::MessageView& message) {
      if (log != &device_trips) return page->add(message.payload);
      return page->add(present_trip(message.payload));
    };
    auto scanning = scan_device(call.control, std::move(*scan), std::move(visit),
                                Patience{call.request, device_scan_seconds});
    const Result<ScanProgress> progress = co_await std::move(scanning);
    if (!progress) co_return refuse(progress.error());
    warnings.is_expired = progress->may_be_trimmed;
    if (progress->end != ScanProgress::End::complete)
      next = '"' + std::to_string(progress->next) + '"';
  }
  Question<LogShortfall> about_late = [device, log, range = *times](ShardCore& core) {
    return find_shortfall(core, device, *log, range);
  };
  const LogShortfall shortfall = co_await ask<LogShortfall>(
      call.control, call.control->shard_of(device), std::move(about_late));
  JsonObjectWriter body;
  body.raw(log->list, '[' + page->entries + ']');
  if (shortfall.left_out) body.raw("left_out", left_out_json(*shortfall.left_out));
  if (const std::optional<WallMillis> until = shortfall.reported_until)
    body.raw("reported_until", *until != 0 ? std::to_string(*until) : "");
  body.raw("next", next);
  co_return HttpResponse{200, with_history_warnings(body.finish(), warnings.list()), {}};
}

// Returns false if the time has ended before the search. Completes the search's warnings.
awaitable<Result<bool>> search_range(Call call, SampleSearch search) {
  const Result<MeasurementTimes> lost = co_await find_lost_times(call.mirror);
  if (!lost) co_return lost.error();
  auto searching =
      search_samples(call.control, search, Patience{call.request, device_scan_seconds});
  Result<bool> is_complete = co_await std::move(searching);
  search.findings->lacks_stream = !search.findings->has_stream;
  search.findings->overlaps_loss = lost->overlaps(search.times.from, search.times.to);
  co_return is_complete;
}

}  // namespace

// GET /v1/devices/DEVICE/history?signals=&from=&to=&order=&points=&stream=&exhaustive=
Answer get_device_history(Call call) {
  auto search = parse_sample_search(call.request);
  if (!search) co_return refuse(search.error());
  const auto points = number_parameter(call.request.query, "points", history_points);
  if (!points) co_return refuse(points.error());
  const auto names = parse_history_signals(text_parameter(call.request.query, "signals"));
  if (!names) co_return refuse(names.error());
  const Bytes order = text_parameter(call.request.query, "order");
  if (!order.empty() && order != "asc" && order != "desc")
    co_return refuse(400, "order must be asc or desc");

  const auto history = std::make_shared<SignalHistory>(*names, static_cast<std::size_t>(*points));
  search->take_each([history](const TimedSample& sample) { history->add(sample); });
  const Result<bool> is_complete = co_await search_range(call, *search);
  if (!is_complete) co_return refuse(is_complete.error());
  // On the reader thread, because thinning would stall shard 0.
  std::function<Bytes(const storage::KvStore&)> finish = [=](const storage::KvStore&) {
    return history->finish(order == "desc", !*is_complete);
  };
  Bytes body = co_await ask_store<Bytes>(call.control, std::move(finish));
  co_return HttpResponse{200, with_history_warnings(std::move(body), search->findings->list()), {}};
}

// GET /v1/devices/DEVICE/track?from=&to=&points=&format=&segments=&flags=&stream=&exhaustive=
Answer get_device_track(Call call) {
  auto search = parse_sample_search(call.request);
  if (!search) co_return refuse(search.error());
  const Bytes name = text_parameter(call.request.query, "format");
  const TrackFormat* const format = find_track_format(name.empty() ? "geojson" : BytesView{name});
  if (format == nullptr) co_return refuse(400, "format must be geojson, gpx or csv");
  const auto layout = parse_track_layout(call.request.query);
  if (!layout) co_return refuse(layout.error());
  // A file is kept, so it is thinned only if it must be.
  NumberRange range = history_points;
  if (format->name != "geojson") range.fallback = history_points_max;
  const auto points = number_parameter(call.request.query, "points", range);
  if (!points) co_return refuse(points.error());

  const Bytes device = search->device;
  const auto builder = std::make_shared<TrackBuilder>();
  search->take_each([builder](const TimedSample& sample) { builder->add(sample); });
  const Result<bool> is_complete = co_await search_range(call, *search);
  if (!is_complete) co_return refuse(is_complete.error());
  // The other formats could not say that a part is missing.
  if (!*is_complete && format->name != "geojson")
    co_return refuse(503, "the track takes too long to read; choose a shorter range of time");
  std::function<HttpResponse(const storage::KvStore&)> finish = [=](const storage::KvStore&) {
    DeviceTrack track = builder->finish(static_cast<std::size_t>(*points));
    track.is_truncated = !*is_complete;
    track.warnings = static_cast<const HistoryWarnings&>(*search->findings);
    return track_response(device, track, *format, *layout);
  };
  HttpResponse response = co_await ask_store<HttpResponse>(call.control, std::move(finish));
  if (format->name == "geojson")
    response.body = with_history_warnings(std::move(response.body), search->findings->list());
  co_return response;
}

Answer move_track_warnings(Call /*call*/, HttpResponse response) {
  BytesView rest = response.type;  // TYPE;warning="TEXT";warning="TEXT"
  Bytes type{take_until(rest, ';')};
  for (take_until(rest, '"'); !rest.empty(); take_until(rest, '"')) {
    response.warning.append(response.warning.empty() ? "" : ", ").append("299 naru \"");
    response.warning.append(take_until(rest, '"')).append("\"");
  }
  response.type = std::move(type);
  co_return response;
}
// NOLINTEND(performance-unnecessary-value-param)

// GET /v1/devices/DEVICE/events?from=&to=&limit=&after=
Answer list_device_events(Call call) { return list_device_log(std::move(call), &device_events); }

// GET /v1/devices/DEVICE/trips?from=&to=&limit=&after=
Answer list_device_trips(Call call) { return list_device_log(std::move(call), &device_trips); }

}  // namespace naru::broker
