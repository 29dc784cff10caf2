// broker/sink/series/influxdb_sink.cpp
#include "broker/sink/series/influxdb_sink.hpp"

#include <algorithm>

#include "broker/net/aws/aws_documents.hpp"
#include "broker/rules/expansion.hpp"
#include "broker/sink/record_json.hpp"
#include "broker/sink/series/influx_schema.hpp"
#include "broker/sink/series/point_layout.hpp"
#include "broker/sink/series/shared_series.hpp"
#include "broker/text/json/number_text.hpp"
#include "broker/text/percent.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/crc32c.hpp"

namespace naru::broker {
namespace {

// Line protocol has no way to escape a backslash or a line break in a name or a tag. InfluxDB 1
// also miscounts the quotes of a line whose field names hold one.
Result<void> append_line_name(Bytes& out, BytesView name, BytesView escaped,
                              BytesView forbidden = "\\") {
  const auto is_forbidden = [forbidden](char c) {
    return static_cast<unsigned char>(c) < ' ' || forbidden.find(c) != BytesView::npos;
  };
  if (name.empty() || std::ranges::any_of(name, is_forbidden) || !is_utf8(name)) {
    return Error{Errc::invalid,
                 "'" + printable_excerpt(name) + "' cannot be a name or a tag in line protocol"};
  }
  for (const char c : name) {
    if (escaped.find(c) != BytesView::npos) out.push_back('\\');
    out.push_back(c);
  }
  return {};
}

// Every number is written as a float, because a field keeps the type of its first value.
void append_line_value(Bytes& out, const JsonSpan& value) {
  if (value.kind == JsonSpan::Kind::number || value.kind == JsonSpan::Kind::boolean) {
    out += value.raw;
    return;
  }
  Bytes scratch;
  out.push_back('"');
  for (const char c : value.kind == JsonSpan::Kind::text ? said(value, scratch) : value.raw) {
    if (c == '"' || c == '\\' || c == '\n') out.push_back('\\');
    out.push_back(c == '\n' ? 'n' : c);
  }
  out.push_back('"');
}

// Points of one series with the same time overwrite each other. So a time of receipt gets
// nanoseconds that tell apart the records of one millisecond.
void append_line_time(Bytes& out, const SeriesPoint& point, const SinkRecord& record) {
  constexpr std::uint64_t nanos_per_milli = 1'000'000;
  if (point.time_ns) return append_decimal(out, *point.time_ns);
  constexpr std::uint64_t sequence_stride = 6'007;  // A prime above parts_max.
  static_assert(sequence_stride > parts_max);
  const std::uint64_t nanos = crc32c(record.key) + record.sequence * sequence_stride + record.part;
  append_decimal(
      out, record.message->view().stamp.received_at * nanos_per_milli + nanos % nanos_per_milli);
}

struct InfluxUrls {
  HttpUrl write, partial_write, field_keys, ping;
};

InfluxUrls make_influx_urls(ServiceSetup& setup) {
  const ServiceConfig& config = setup.config;
  const Bytes database = percent_encode(setup.require(config.destination, "database NAME"));
  const HttpUrl url = setup.url("url");
  const Bytes& measurement = config.prefix.empty() ? setup.stream : config.prefix;
  Bytes query = "SHOW FIELD KEYS";
  if (measurement.find('$') == Bytes::npos) append_json_text(query += " FROM ", measurement);
  return {
      config.organization.empty()
          ? url.below("/write", "db=" + database)
          : url.below("/api/v2/write",
                      "bucket=" + database + "&org=" + percent_encode(config.organization)),
      url.below("/api/v3/write_lp", "db=" + database + "&precision=nanosecond&accept_partial=true"),
      url.below("/query", "db=" + database + "&q=" + percent_encode(query)), url.below("/ping")};
}

// Returns the member in which InfluxDB 3 describes one rejected line, or an array of them.
JsonSpan find_rejected_lines(const HttpReply& reply) {
  const bool is_rejected = reply.status == 400 || reply.status == 422;  // 422: a limit is reached.
  return is_rejected ? json_value_at(reply.body, {"data"}) : JsonSpan{};
}

class InfluxDb final : public SinkService {
 public:
  explicit InfluxDb(ServiceSetup& setup)
      : urls_(make_influx_urls(setup)),
        layout_(setup, "measurement"),
        limits_(setup.limits()),
        schema_(setup.sink),
        shared_series_(setup.sink) {}

  ServiceTraits traits() const override {
    return {.target = urls_.write.text(), .limits = limits_, .reads_fields = true};
  }

  Result<void> encode(SinkPlace, const SinkRecord& record, Bytes& out) const override {
    SeriesPoint point;
    Result<void> step = layout_.make(record, point);
    if (step && point.name.starts_with('#')) {
      return Error{Errc::invalid, "a measurement cannot start with '#', which begins a comment"};
    }
    if (step && point.time_ns) shared_series_.separate(point, record.key, *point.time_ns);
    if (step) step = append_line_name(out, point.name, ", ");
    for (const auto& [name, value] : point.tags) {
      if (step) step = append_line_name(out.append(",").append(name) += '=', value, ",= ");
    }
    if (step) step = append_fields(out, point);
    if (!step) return step;
    append_line_time(out += ' ', point, record);
    out.push_back('\n');
    return {};
  }

  // A 400 leaves the valid lines written. Writing them again is harmless.
  BatchAttempt deliver(const ServiceIo& io, std::span<BatchItem> items) override {
    const std::optional<HttpReply> failed_query = load_field_keys(io);
    schema_.screen(items);
    std::vector<BatchItem*> lines;
    Bytes body;
    for (BatchItem& item : items) {
      if (item.fate != BatchItem::Fate::pending) continue;
      lines.push_back(&item);
      body += item.data;
    }
    if (lines.empty()) return {};
    const HttpReply reply = post(io, urls_.write, body);
    if (reply.is_success()) {
      if (failed_query) schema_.load_field_keys(*failed_query, false, SystemClock{}.now());
      schema_.on_stored(items);
      for (BatchItem* line : lines) line->fate = BatchItem::Fate::delivered;
      return {};
    }
    BatchAttempt attempt = judge_by_status(reply, items);
    if (!attempt.is_rejected) return attempt;
    const Bytes message =
        json_string_member(reply.body, "error") + json_string_member(reply.body, "message");
    const JsonSpan first = find_rejected_lines(reply);
    if (first.kind == JsonSpan::Kind::object || message.starts_with("write buffer error")) {
      // InfluxDB 3 confirms once a second, so halving is slow. Its own endpoint names all bad
      // lines.
      const HttpReply partial = post(io, urls_.partial_write, body);
      if (settle_lines(find_rejected_lines(partial), lines)) return {};
    }
    if (settle_lines(first, lines) || schema_.avoid_conflict(message, items)) return {};
    return attempt;
  }

  Result<Bytes> test(const ServiceIo& io) override {
    return judge_empty_batch(post(io, urls_.write, {}));
  }

 private:
  // Returns the reply of a request that has failed. Credentials that may only write are no fault.
  std::optional<HttpReply> load_field_keys(const ServiceIo& io) {
    if (!schema_.needs_field_keys(SystemClock{}.now())) return std::nullopt;
    HttpReply reply = io.http.perform({"GET", urls_.field_keys});
    if (!reply.is_success()) return reply;
    // Earlier versions answer a ping without a body.
    HttpReply ping = io.http.perform({"GET", urls_.ping});
    const bool is_version_3 = json_string_member(ping.body, "version").starts_with("3.");
    schema_.load_field_keys(reply, is_version_3, SystemClock{}.now());
    if (ping.status == 0 || ping.status >= 500) return ping;
    return std::nullopt;
  }

  // Rejects or changes the lines that InfluxDB 3 has named. Returns false if there are none.
  bool settle_lines(const JsonSpan& named, std::span<BatchItem* const> lines) {
    if (named.kind == JsonSpan::Kind::array) {
      bool has_any = false;
      JsonWalk::Entry entry;
      for (JsonWalk walk{named.raw}; walk.next(entry);) has_any |= settle_lines(entry.value, lines);
      return has_any;
    }
    if (named.kind != JsonSpan::Kind::object) return false;
    const JsonSpan found = json_value_at(named.raw, {"line_number"});
    if (found.kind != JsonSpan::Kind::number) return false;
    const std::uint64_t number = parse_whole_number(found.raw).value_or(0);
    if (number == 0 || number > lines.size()) return false;
    BatchItem& item = *lines[static_cast<std::size_t>(number - 1)];
    const Bytes message = json_string_member(named.raw, "error_message");
    if (!schema_.avoid_conflict(message, {&item, 1}))
      item.reject("HTTP 400: " + printable_excerpt(message));
    return true;
  }

  Result<void> append_fields(Bytes& out, const SeriesPoint& point) const {
    char separator = ' ';
    for (const auto& [name, value] : point.fields) {
      // InfluxDB reserves time and _name, and version 3 refuses a field with the name of a tag.
      const bool is_taken = name == "time" || name == "_name" ||
                            name == InfluxShares::overflow_name || layout_.has_tag(name);
      const auto named = append_line_name(out += separator, name, ",= ", "\\\"");
      if (!named) return named;
      append_line_value(out += is_taken ? "_=" : "=", value);
      separator = ',';
    }
    if (separator == ' ') return Error{Errc::invalid, "the record has no value for any field"};
    return {};
  }

  static HttpReply post(const ServiceIo& io, const HttpUrl& url, BytesView body) {
    return io.http.perform({"POST", url, {{"Content-Type", "text/plain; charset=utf-8"}}, body});
  }

  const InfluxUrls urls_;
  const PointLayout layout_;
  const BatchLimits limits_;
  InfluxSchema schema_;
  mutable SharedSeries shared_series_;  // Only encode() uses it.
};

}  // namespace

// clang-format off
ServiceKind influxdb_kind() {
  using S = ServiceConfig;
  const ServiceOptions own = {
    service_option<&S::url>({.key = "url", .help = "URL of InfluxDB, such as http://localhost:8086."}),
    service_option<&S::destination>({.key = "database", .help = "Database, or with org the bucket. It must exist."}),
    service_option<&S::organization>({.key = "org", .help = "Organization in InfluxDB 2. If set, the sink writes to /api/v2/write instead of /write."}),
    service_option<&S::token>({.key = "token", .secret = true, .help = "API token of InfluxDB 2 or 3."}),
    service_option<&S::prefix>({.key = "measurement", .help = "Template for the measurement. Defaults to the name of the stream."}),
  };
  return {"influxdb", join_options({own, PointLayout::options(), login_options(), batch_options({"5000", "4M", "2"}), tls_options()}), make_service<InfluxDb>};
}
// clang-format on

}  // namespace naru::broker
