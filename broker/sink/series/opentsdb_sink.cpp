// broker/sink/series/opentsdb_sink.cpp
#include "broker/sink/series/opentsdb_sink.hpp"

#include <algorithm>
#include <array>
#include <iterator>

#include <boost/algorithm/hex.hpp>

#include "broker/sink/field_types.hpp"
#include "broker/sink/record_json.hpp"
#include "broker/sink/series/point_layout.hpp"
#include "broker/sink/series/shared_series.hpp"

namespace naru::broker {
namespace {

// OpenTSDB allows letters, digits and "-_./". Any other byte becomes '_' and two hex digits.
void append_tsdb_name(Bytes& out, BytesView name) {
  for (const char c : name) {
    const bool is_allowed =
        (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '-' && c <= '9') || c == '_';
    if (is_allowed) {
      out.push_back(c);
    } else {
      boost::algorithm::hex(&c, &c + 1, std::back_inserter(out += '_'));
    }
  }
}

// Returns all of a data point after its value. The points of a record share it.
Bytes data_point_end(const SeriesPoint& point, std::uint64_t millis) {
  Bytes text = R"(,"timestamp":)";
  append_decimal(text, millis);
  text += R"(,"tags":{)";
  for (const auto& [name, value] : point.tags) {
    append_tsdb_name(text += '"', name);
    append_tsdb_name(text += "\":\"", value);
    text += "\",";
  }
  text.back() = '}';
  return text += '}';
}

// OpenTSDB answers 400 for these too, although no data point is at fault. "Unknown metric" is not
// among them: a device can name a new metric, and must not be able to stop all others.
bool is_tsdb_server_error(BytesView body) {
  constexpr auto signs =
      std::to_array<BytesView>({"Storage exception", "Write timedout", "Unexpected exception",
                                "Please throttle", "Timeout exception"});
  return std::ranges::any_of(signs, [&](BytesView sign) {
    return body.find(R"("error":")" + Bytes{sign}) != BytesView::npos;
  });
}

// With `details`, the status is 200 if all points were queued, even if storing them then failed.
// Returns the error in that case.
std::optional<Bytes> find_tsdb_storage_error(BytesView body) {
  static const std::array<JsonPath, 2> paths = {JsonPath{"failed"},
                                                JsonPath{"errors", std::size_t{0}, "error"}};
  std::array<JsonSpan, 2> found;
  const auto& [failed, error] = found;
  if (!scan_json(body, paths, found) || failed.kind != JsonSpan::Kind::number ||
      failed.raw == "0") {
    return std::nullopt;
  }
  return printable_excerpt("OpenTSDB failed to store " + Bytes{failed.raw} +
                           " data points: " + Bytes{error.raw});
}

// Removes whole data points from the front: at least one, and else what fits into a request. The
// points of a single record can exceed that.
BytesView take_points(BytesView& points, std::uint64_t request_bytes) {
  constexpr BytesView boundary = "}},";                           // Names hold no braces.
  const auto room = static_cast<std::size_t>(request_bytes) - 2;  // Without the brackets.
  std::size_t end = points.size() <= room ? BytesView::npos : points.rfind(boundary, room - 2);
  if (end == BytesView::npos && points.size() > room) end = points.find(boundary);
  const BytesView taken = points.substr(0, end == BytesView::npos ? end : end + 2);
  points.remove_prefix(std::min(taken.size() + 1, points.size()));
  return taken;
}

// Records that arrive in one millisecond, such as a device's backlog, would overwrite each other.
// ReceiptTimes gives each of them the next free millisecond of its series.
class ReceiptTimes {
 public:
  std::uint64_t assign(const SeriesPoint& point, BytesView key, std::uint64_t received_at) {
    constexpr std::size_t series_max = 100'000;
    std::uint64_t series = field_id(field_id(0, key), point.name);
    for (const auto& [name, value] : point.tags) series = field_id(field_id(series, name), value);
    if (used_.size() >= series_max && !used_.contains(series)) used_.clear();
    Span& span = used_[series];
    if (received_at >= span.first && received_at <= span.last) return ++span.last;
    span = {received_at, received_at};
    return received_at;
  }

 private:
  struct Span {
    std::uint64_t first = 0, last = 0;
  };
  boost::unordered_flat_map<std::uint64_t, Span> used_;  // By the hash of a key and its series.
};

class OpenTsdb final : public SinkService {
 public:
  // Without `sync`, OpenTSDB answers before it has stored the points.
  explicit OpenTsdb(ServiceSetup& setup)
      : url_(setup.url("url").below("/api/put", "details&sync")),
        layout_(setup, "metric"),
        limits_(setup.limits()),
        shared_series_(setup.sink) {}

  ServiceTraits traits() const override {
    ServiceTraits traits{.target = url_.origin(), .limits = limits_, .reads_fields = true};
    traits.limits.bytes -= traits.limits.bytes / 32;  // Leaves room for the commas between records.
    return traits;
  }

  Result<void> encode(SinkPlace, const SinkRecord& record, Bytes& out) const override {
    SeriesPoint point;
    if (const auto made = layout_.make(record, point); !made) return made;
    if (point.tags.empty()) return Error{Errc::invalid, "OpenTSDB needs at least one tag"};
    std::erase_if(point.fields, [](const auto& field) {
      return field.second.kind != JsonSpan::Kind::number &&
             field.second.kind != JsonSpan::Kind::boolean;
    });
    const std::uint64_t millis =
        point.time_ns
            ? (*point.time_ns + 500'000) / 1'000'000
            : receipt_times_.assign(point, record.key, record.message->view().stamp.received_at);
    shared_series_.separate(point, record.key, millis);
    const Bytes end = data_point_end(point, millis);
    BytesView separator;
    for (const auto& [name, value] : point.fields) {
      const bool is_boolean = value.kind == JsonSpan::Kind::boolean;
      append_tsdb_name(out.append(separator) += R"({"metric":")", point.name);
      append_tsdb_name(out += '.', name);
      const BytesView truth = value.raw == "true" ? "1" : "0";
      out.append(R"(","value":)").append(is_boolean ? truth : value.raw).append(end);
      separator = ",";
    }
    if (separator.empty()) return Error{Errc::invalid, "the record has no number to store"};
    return {};
  }

  BatchAttempt deliver(const ServiceIo& io, std::span<BatchItem> items) override {
    const Bytes points = join_items(items, {}, ",");
    HttpReply reply;
    for (BytesView rest = points; !rest.empty();) {
      reply = post(io, Bytes{"["}.append(take_points(rest, limits_.bytes)).append("]"));
      if (!reply.is_success()) break;
      if (auto error = find_tsdb_storage_error(reply.body)) return {std::move(*error)};
    }
    if (reply.status == 400 && is_tsdb_server_error(reply.body)) return {describe_reply(reply)};
    return judge_by_status(reply, items);
  }

  Result<Bytes> test(const ServiceIo& io) override { return judge_empty_batch(post(io, "[]")); }

 private:
  HttpReply post(const ServiceIo& io, BytesView body) const {
    return io.http.perform({"POST", url_, {{"Content-Type", "application/json"}}, body});
  }

  const HttpUrl url_;
  const PointLayout layout_;
  const BatchLimits limits_;
  // Only encode() uses these.
  mutable ReceiptTimes receipt_times_;
  mutable SharedSeries shared_series_;
};

}  // namespace

// clang-format off
ServiceKind opentsdb_kind() {
  using S = ServiceConfig;
  const ServiceOptions own = {
    service_option<&S::url>({.key = "url", .help = "URL of OpenTSDB, such as http://localhost:4242."}),
    service_option<&S::prefix>({.key = "metric", .help = "Template for the start of metric names; a dot and the field's name follow. Defaults to the name of the stream."}),
  };
  // OpenTSDB refuses larger requests unless tsd.http.request.enable_chunked is set.
  return {"opentsdb", join_options({own, PointLayout::options(), login_options(), batch_options({"500", "4000", "4"}), tls_options()}), make_service<OpenTsdb>};
}
// clang-format on

}  // namespace naru::broker
